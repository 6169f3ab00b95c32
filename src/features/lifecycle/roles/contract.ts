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
const roles = z.strictObject({
  control: z
    .boolean()
    .nullish()
    .describe("whether the member runs a monitor, a manager and a metadata server"),
  rgw: z.boolean().nullish().describe("stored for compatibility with MicroCeph, but has no effect"),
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

const placementStatus = z.object({
  active: z.boolean(),
  policy: placementPolicy.optional(),
  observed: z.array(
    z.object({ member: name, control: z.boolean(), rgw: z.boolean(), nfs: z.array(z.string()) }),
  ),
  bootstrap_state: z.enum(["not_bootstrapped", "in_progress", "bootstrapped"]),
  bootstrap_target: z.string().optional(),
  placement_refusal: z
    .string()
    .optional()
    .describe("how the placement of the monitors differs from the policy"),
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
    body: placementPolicy,
    result: placementStatus,
  },
  clearPlacement: {
    summary: "Remove the placement policy; daemons are not moved",
    reply: placementStatus,
  },
} as const satisfies Record<string, Endpoint>;
