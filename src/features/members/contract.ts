import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, name, nodeReference, refusal, type Shape, text, time } from "../../api/contract/shape.ts";
import { ipAddress } from "../../ids/address.ts";
import { label, plainName } from "../../ids/label.ts";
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

/** Three hours, as in MicroCeph. */
export const defaultTokenSeconds = 10_800;

export const tokenRequest = z.strictObject({
  name: label.describe("name that the node gets"),
  expire_after: z
    .int()
    .min(10)
    .max(30 * 86_400)
    .default(defaultTokenSeconds)
    .describe("seconds"),
});

/** A token as operators see it afterwards: without its secret. */
const shownToken = z.object({
  name,
  expires_at: time,
  /** PeerId of the node that joined, or joins, by it; null while nobody has used it. */
  used_by: z.string().nullable(),
});
export type ShownTokenReply = Shape<typeof shownToken>;

const tokenParams = z.strictObject({ name: z.string().min(1).max(63) });
export const tokenJoinRequest = z.strictObject({
  token: z.string().min(16).max(2048),
  microcephIp: ipAddress.optional().describe("an address of this node, which must have it"),
  availabilityZone: plainName(63).optional(),
});

const removalRequest = z.strictObject({
  node: nodeReference.describe("name, handle, or PeerId prefix of six or more characters"),
  dead: flag("it failed and does not come back: nothing of it is waited for"),
  force: flag("as `dead`, if it has failed; else without effect"),
  revoke: flag("it may be in other hands: replace the keys that it knew"),
  confirm_crush_downgrade: flag(
    "copies may share hosts or racks afterwards, where fewer are left than there are copies",
  ),
  prohibit_crush_scaledown: flag(
    "where fewer hosts or racks are left than copies, keep the rule and have fewer copies",
  ),
});

/** What the removal of a member does, in its order; nothing has been changed. */
const removalPlan = z.object({
  name,
  handle: name,
  dead: z.boolean(),
  osds: z.array(z.int()),
  steps: z.array(z.string()),
  left: z.string().describe("what the cluster survives afterwards"),
  refused: refusal,
});
export type RemovalPlan = Shape<typeof removalPlan>;

const removalReply = z.object({
  name,
  id: nodeReference,
  left: z.array(text).optional().describe("keys that were to be replaced and could not be, and why"),
  warning: z.string().optional().describe("why a confirmed downgrade of the failure domain was not made"),
});
export type RemovalReply = Shape<typeof removalReply>;

export const migrationRequest = z.strictObject({
  source: nodeReference.describe("member that is to carry less"),
  destination: nodeReference.describe("member that takes it over"),
});

/** Result of the job. */
const migrationReply = z.object({
  source: name,
  destination: name,
  moved: z.array(z.enum(["voter", "mon", "mgr", "mds"])),
});
export type MigrationReply = Shape<typeof migrationReply>;

export const clusterEndpoints = {
  bootstrap: {
    summary: "Found a cluster on this node",
    body: bootstrapRequest,
  },
  members: {
    summary: "The members, as MicroCeph lists them",
    reply: z.array(clusterMember),
  },
  issueToken: {
    summary: "Make a token by which one node joins; only this reply holds its secret",
    body: tokenRequest,
    reply: z.object({ name, token: z.string(), expires_at: time }),
  },
  tokens: {
    summary: "Join tokens, without their secrets",
    reply: z.array(shownToken),
  },
  revokeToken: {
    summary: "Take a join token back that was not used",
    params: tokenParams,
    reply: tokenParams,
  },
  joinByToken: {
    summary: "Join the cluster of a token; the job's result: {cluster, name}",
    body: tokenJoinRequest,
  },
  planRemoval: {
    summary: "What the removal of a member would do; changes nothing",
    body: removalRequest,
    reply: removalPlan,
  },
  removeMember: {
    summary: "Move what a member carries and forget it; the job's result: {name, id}",
    body: removalRequest,
  },
  cancelRemoval: {
    summary: "Call a removal off; what has moved stays where it is",
    body: z.strictObject({ node: nodeReference }),
    reply: removalReply,
  },
  renameMember: {
    summary: "Give a member another name; its handle, by which Ceph knows it, stays",
    params: z.strictObject({ node: nodeReference }),
    body: z.strictObject({ name }),
    reply: removalReply,
  },
  migrate: {
    summary:
      "Move one member's vote, monitor, manager and metadata server to another; the job's result is a MigrationReply",
    body: migrationRequest,
  },
} as const satisfies Record<string, Endpoint>;
