import { z } from "zod";
import { labelWords } from "#ids/label.ts";
import { flag, name, nodeReference, type Shape, text } from "./shape.ts";

export const port = z.int().min(1).max(65_535);

/** PEM, or its base64 encoding as in MicroCeph. */
const pem = z.string().min(1).max(131_072);
export const certificateFields = z.strictObject({ ssl_certificate: pem, ssl_private_key: pem });

const zone = z
  .string()
  .regex(/^(?:\*|[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?)$/, `${labelWords}; or * for any zone`)
  .describe(
    'zone in which instances are placed automatically, or "*" for any zone (default: keep the current zone)',
  );

/** Where a service should run. Each service extends this request with its own settings. */
export const placementRequest = z.strictObject({
  targets: z.array(nodeReference).max(1000).default([]).describe("members that each run one instance"),
  count: z.int().min(1).max(1000).optional().describe("total number of instances, on any members"),
  zone: zone.optional(),
});
export type PlacementRequest = Shape<typeof placementRequest>;

export const disableServiceRequest = z.strictObject({
  targets: z.array(nodeReference).max(1000).default([]),
  all: flag("on every member"),
});

const placedNode = z.object({
  node: name,
  /** Null for a service without clients, and while the node has no address in the public network. */
  url: z.string().nullable(),
  state: z.enum(["placed", "being placed", "waiting"]),
});

/** The ports and the address of a service. Those that a service does not have are null. */
export const serviceSummary = z.object({
  port: port.nullable(),
  tls_port: port.nullable(),
  /** The port at which the virtual IP serves NFS. */
  nfs_port: port.nullable(),
  vip: z.string().nullable(),
  lease_mac: z
    .string()
    .optional()
    .describe(
      "the hardware address with which the cluster leases its virtual IP; absent if the address is fixed",
    ),
  encrypted: z
    .boolean()
    .optional()
    .describe("whether the SMB gateway encrypts for every client that supports it"),
});
export const emptySummary: Shape<typeof serviceSummary> = {
  port: null,
  tls_port: null,
  nfs_port: null,
  vip: null,
};

export const placedReport = z.object({
  /** The desired state; null if the service is not enabled. */
  wanted: serviceSummary
    .omit({ vip: true })
    .extend({ targets: z.array(name), count: z.int(), vip: serviceSummary.shape.vip })
    .nullable(),
  nodes: z.array(placedNode),
  waits_for: text
    .nullable()
    .describe("what the service needs before it can start; null if nothing is missing"),
  warnings: z
    .array(z.string())
    .optional()
    .describe("problems that remained when the job of an earlier version ended"),
});
export type PlacedReport = Shape<typeof placedReport>;

/** The files that a gateway's clients have open for writing. */
export const openFiles = z.array(
  z.object({
    directory: z.string().describe("the share's path"),
    file: z.string(),
    inode: z.number().exactOptional(),
  }),
);
export type OpenFile = Shape<typeof openFiles>[number];
