import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, name, type Shape, text } from "#api/contract/shape.ts";

const networks = z.string().min(1).max(1024);

/** What is not given stays as it is. */
export const networksChange = z.strictObject({
  publicNetwork: networks
    .optional()
    .describe("comma-separated subnets (CIDR) for monitors, OSDs and clients"),
  clusterNetwork: networks
    .nullable()
    .optional()
    .describe("comma-separated subnets (CIDR) for traffic between OSDs; null: use the public network"),
  skip_restart: flag("do not restart OSDs; they use the new cluster network after their next restart"),
  move: z
    .boolean()
    .optional()
    .describe("move the monitors and all other daemons to their hosts' addresses in the new public network"),
});

const networksShown = z.object({
  publicNetwork: networks,
  clusterNetwork: networks.nullable(),
  members: z.array(
    z.object({
      node: name,
      /** Addresses that Ceph's daemons on it have; null: it has none in that network. */
      public: z.string().nullable(),
      cluster: z.string().nullable(),
      addresses: z.array(z.string()),
    }),
  ),
  /** The last move after which the answering member has restarted its daemons. Absent until it is configured for Ceph. */
  appliedMove: z.string().nullish(),
});
export type NetworksShown = Shape<typeof networksShown>;

/** Result of the job. */
const networksReply = z.object({
  publicNetwork: text,
  clusterNetwork: text.nullable(),
  restarted: z.array(z.string()),
  /** OSDs use the cluster network that they started with. */
  pending: z.boolean(),
  /** The monitors have new addresses. */
  moved: z.boolean().optional(),
  /** The problems that remained when the job stopped waiting for the restarts. */
  warnings: z.array(z.string()).optional(),
});
export type NetworksReply = Shape<typeof networksReply>;

export const networkEndpoints = {
  networks: {
    summary: "Ceph's public and cluster networks, and each member's address in them",
    reply: networksShown,
  },
  changeNetworks: {
    summary: "Change Ceph's networks. The job's result is a NetworksReply object",
    body: networksChange,
    result: networksReply,
  },
} as const satisfies Record<string, Endpoint>;
