import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { name, nodeReference, type Shape } from "#api/contract/shape.ts";
import { bootstrapRequest } from "#features/lifecycle/members/contract.ts";

const founding = bootstrapRequest.shape;

export const cephBootstrapRequest = z.strictObject({
  target: nodeReference
    .optional()
    .describe("member that runs the first monitor; must be the member that handles the request"),
  mon_ip: founding.monIp,
  public_network: founding.publicNetwork,
  cluster_network: founding.clusterNetwork,
  availability_zone: founding.availabilityZone,
  v2_only: founding.v2Only,
  default_cipher: founding.defaultCipher,
  force: z.boolean().optional().describe("has no effect; an interrupted bootstrap resumes automatically"),
});
export type CephBootstrapRequest = Shape<typeof cephBootstrapRequest>;

const nfsGateway = z.strictObject({ group_id: z.string().max(64), bind_address: z.string().max(64) });
/** Go sends 0 and "" for a field that is not set. */
const optionalPort = z.int().min(0).max(65_535).nullish();
const optionalPem = z.string().max(131_072).nullish();
const s3Gateway = z.strictObject({
  enabled: z.boolean().describe("false removes the member's S3 gateway"),
  ssl: z
    .boolean()
    .nullish()
    .describe(
      "whether the gateway serves HTTPS; required if `enabled`. Without a certificate, it keeps its current one",
    ),
  port: optionalPort.describe("HTTP port (default: 80 without `ssl`, and none with `ssl`)"),
  ssl_port: optionalPort.describe("HTTPS port (default: 443)"),
});
export type GatewayRole = Shape<typeof s3Gateway>;

const roles = z.strictObject({
  control: z
    .boolean()
    .nullish()
    .describe("whether the member runs a monitor, a manager and a metadata server"),
  rgw: s3Gateway.nullish(),
  nfs: z
    .array(nfsGateway)
    .max(16)
    .nullish()
    .describe("stored for compatibility with MicroCeph, but has no effect"),
  storage_eligible: z
    .boolean()
    .nullish()
    .describe("whether adding disks to the member is allowed while a placement policy is set"),
});

export const placementPolicy = z.strictObject({
  mode: z.literal("reconcile"),
  members: z.record(nodeReference, roles).nullish(),
});
export type PlacementPolicy = Shape<typeof placementPolicy>;

/** Only a request has keys. They are kept in the monitors' key store, and never in the policy. */
const gatewayWithPair = s3Gateway.extend({
  ssl_certificate: optionalPem.describe("PEM in base64; never returned"),
  ssl_private_key: optionalPem.describe("PEM in base64; never returned"),
});
const placementRequest = placementPolicy.extend({
  members: z
    .record(
      nodeReference,
      roles.extend({
        rgw: gatewayWithPair.nullish().describe("the member's S3 gateway; omitted: unchanged"),
      }),
    )
    .nullish(),
});
export type PolicyRequest = Shape<typeof placementRequest>;

/** Versions up to 0.4.0 stored `rgw` as a boolean, which had no effect. */
const formerRole = z.boolean().transform(() => undefined);
export const storedPolicy: z.ZodType<PlacementPolicy> = placementPolicy.extend({
  members: z
    .record(nodeReference, roles.extend({ rgw: z.union([s3Gateway, formerRole]).nullish() }))
    .nullish(),
});

const gatewayFrontend = z.object({
  port: z.int().optional(),
  ssl_port: z.int().optional(),
  ssl: z.boolean(),
});

const placementStatus = z.object({
  active: z.boolean(),
  policy: placementPolicy.optional(),
  observed: z.array(
    z.object({
      member: name,
      control: z.boolean(),
      rgw: z.boolean(),
      rgw_frontend: gatewayFrontend
        .optional()
        .describe("the ports with which the S3 gateway was last deployed"),
      nfs: z.array(z.string()),
    }),
  ),
  bootstrap_state: z.enum(["not_bootstrapped", "in_progress", "bootstrapped"]),
  bootstrap_target: z.string().optional(),
  placement_refusal: z
    .string()
    .optional()
    .describe("how the monitors and the S3 gateways differ from the policy"),
});
export type PlacementStatus = Shape<typeof placementStatus>;

export const placementEndpoints = {
  capabilities: {
    summary: "The optional MicroCeph API calls that this daemon supports",
    reply: z.object({ supported: z.array(z.string()) }),
  },
  bootstrapCeph: {
    summary: "Bootstrap Ceph in a cluster that was created without it. The job's result is {fsid}",
    body: cephBootstrapRequest,
    result: z.object({ fsid: z.string() }),
  },
  placement: { summary: "The placement policy, and what runs where", reply: placementStatus },
  setPlacement: {
    summary: "Replace the placement policy and apply it",
    body: placementRequest,
    result: placementStatus,
  },
  clearPlacement: {
    summary: "Remove the placement policy; daemons are not moved",
    reply: placementStatus,
  },
} as const satisfies Record<string, Endpoint>;
