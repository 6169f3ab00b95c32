import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { name, type Shape, time } from "../../api/contract/shape.ts";
import { ipAddress } from "../../ids/address.ts";
import { plainName } from "../../ids/label.ts";
import { presence } from "../mesh/contract.ts";

const networks = z
  .string()
  .min(1)
  .max(1024)
  .describe("CIDR of a subnet of this node; with those of other members between commas");

/** Found a cluster on this node; every field has a default. The job's result: {cluster, fsid}. */
export const bootstrapRequest = z.strictObject({
  name: name.optional(),
  microcephIp: ipAddress.optional(),
  monIp: ipAddress.optional(),
  publicNetwork: networks.optional(),
  clusterNetwork: networks.optional(),
  availabilityZone: plainName(63).optional(),
  v2Only: z.boolean().optional().describe("daemons speak the second messenger protocol alone"),
  deferCeph: z.boolean().optional().describe("members only: Ceph waits for PUT /1.0/ceph/bootstrap"),
});

/** One row of `microceph cluster list`. */
const clusterMember = z.object({
  name,
  address: z.string().describe("host:port"),
  role: z.enum(["voter", "stand-by", "spare", "PENDING"]),
  fingerprint: z.string(),
  status: z.enum(["ONLINE", "UNREACHABLE", "NOT FOUND", "UPGRADING", "NEEDS UPGRADE"]),
  presence,
  maintenance: z.boolean().optional().describe("it is in maintenance: away on purpose, now or soon"),
  leaving: z.boolean().optional().describe("it is being removed: what it carries moves to the others"),
  last_heartbeat: time.nullable(),
});
export type ClusterMember = Shape<typeof clusterMember>;

export const clusterEndpoints = {
  bootstrap: {
    summary: "Found a cluster on this node",
    body: bootstrapRequest,
  },
  members: {
    summary: "The members, as MicroCeph lists them",
    reply: z.array(clusterMember),
  },
} as const satisfies Record<string, Endpoint>;
