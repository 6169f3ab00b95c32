import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { memberStatus, presence } from "#api/contract/mesh-status.ts";
import { outlook } from "#api/contract/outlook.ts";
import {
  flag,
  name,
  nodeReference,
  refusal,
  type Shape,
  text,
  time,
  unchangedFlag,
} from "#api/contract/shape.ts";
import { disconnectClients } from "#features/cluster/config/contract.ts";
import { offeredPackage } from "#features/lifecycle/releases/contract.ts";
import { ipAddress } from "#ids/address.ts";
import { label, plainName } from "#ids/label.ts";

const networks = z
  .string()
  .min(1)
  .max(1024)
  .describe("a subnet of this node in CIDR notation; add the subnets of other members, separated by commas");

/** Found a cluster on this node; every field has a default. The job's result: {cluster, fsid}. */
export const bootstrapRequest = z.strictObject({
  name: name.optional(),
  microcephIp: ipAddress.optional(),
  monIp: ipAddress.optional(),
  publicNetwork: networks.optional(),
  clusterNetwork: networks.optional(),
  availabilityZone: plainName(63).optional(),
  v2Only: z.boolean().optional().describe("use only version 2 of Ceph's messenger protocol (port 3300)"),
  defaultCipher: z
    .string()
    .max(64)
    .optional()
    .describe("type of Ceph's keys: aes256k, or the weaker aes for clients with Linux before 7.0"),
  deferCeph: z
    .boolean()
    .optional()
    .describe("create the cluster without Ceph; start Ceph with PUT /1.0/ceph/bootstrap"),
});

/** One row of `microceph cluster list`. */
const clusterMember = z.object({
  name,
  address: z.string().describe("host:port"),
  role: z.enum(["voter", "stand-by", "spare", "PENDING"]),
  fingerprint: z.string(),
  status: z.enum(["ONLINE", "UNREACHABLE", "NOT FOUND", "UPGRADING", "NEEDS UPGRADE"]),
  presence,
  maintenance: memberStatus.shape.maintenance,
  leaving: memberStatus.shape.leaving,
  last_heartbeat: time.nullable(),
});
export type ClusterMember = Shape<typeof clusterMember>;

/** Three hours, as in MicroCeph. */
export const defaultTokenSeconds = 10_800;

export const tokenRequest = z.strictObject({
  name: label.describe("name for the new member"),
  expire_after: z
    .int()
    .min(10)
    .max(30 * 86_400)
    .default(defaultTokenSeconds)
    .describe("seconds"),
});

const issuedToken = z.object({
  name,
  token: z.string(),
  expires_at: time,
  is_member: z
    .boolean()
    .optional()
    .describe("true if a member already has this name, so the token admits no other node"),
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
  package: offeredPackage
    .optional()
    .describe("the cluster's Debian package, which a fresh node with an earlier version installs first"),
  microcephIp: ipAddress.optional().describe("an address that is assigned to this node"),
  availabilityZone: plainName(63).optional(),
});

const removalRequest = z.strictObject({
  node: nodeReference.describe(
    "the member's name, its name in Ceph (handle), or at least the first six characters of its ID (PeerId)",
  ),
  dead: flag("the member has failed permanently; remove it without contacting it"),
  force: flag(
    "has the same effect as `dead` if the member has failed; for a member without disks, it also accepts a loss of protection",
  ),
  revoke: flag("treat the member as compromised, and replace the keys that it knew"),
  disconnect_clients: disconnectClients,
  confirm_crush_downgrade: flag("allow replicas to share a host or rack if too few hosts or racks remain"),
  prohibit_crush_scaledown: flag(
    "keep the failure domain even if too few hosts or racks remain; data then has fewer replicas than configured",
  ),
});

/** What the removal of a member does, in its order; nothing has been changed. */
const removalPlan = z.object({
  name,
  handle: name,
  dead: z.boolean(),
  osds: z.array(z.int()),
  steps: z.array(z.string()),
  dependents: z
    .array(z.string())
    .optional()
    .describe(
      "what the removal stops or interrupts, such as backups to the member's disk; omitted if there is nothing",
    ),
  left: z.string().describe("the failures that the cluster tolerates afterwards"),
  outlook: outlook
    .optional()
    .describe(
      "the effect on the pools; omitted if the member has no disks and no protection is lost, or if Ceph does not answer immediately",
    ),
  refused: refusal,
});
export type RemovalPlan = Shape<typeof removalPlan>;

const removalReply = z.object({
  name,
  id: nodeReference,
  left: z.array(text).optional().describe("keys that could not be replaced, with the reason"),
  client_keys: z
    .array(text)
    .optional()
    .describe(
      "the clients whose keys the revoked member had access to; you must replace these keys yourself",
    ),
  warning: z
    .string()
    .optional()
    .describe(
      "explains an optional step that failed. The optional steps are lowering the failure domain, and deleting the Ceph key of the member's kernel client",
    ),
});
export type RemovalReply = Shape<typeof removalReply>;

export const migrationRequest = z.strictObject({
  source: nodeReference.describe("member that gives up its roles"),
  destination: nodeReference.describe("member that takes over the roles"),
});

/** Result of the job. */
const migrationReply = z.object({
  source: name,
  destination: name,
  moved: z.array(z.enum(["voter", "mon", "mgr", "mds"])),
});
export type MigrationReply = Shape<typeof migrationReply>;

const takeBackReply = z.object({
  name,
  osds: z.array(z.int()),
  warnings: z.array(text),
  unchanged: z.boolean().optional(),
});
export type TakeBackReply = Shape<typeof takeBackReply>;

const bootstrapResult = z.object({
  cluster: z.string(),
  fsid: z.string().nullable(),
  members: z.array(z.string()).optional(),
});
export type BootstrapResult = Shape<typeof bootstrapResult>;

export const clusterEndpoints = {
  bootstrap: {
    summary: "Create a cluster on this node",
    body: bootstrapRequest,
    result: bootstrapResult,
  },
  members: {
    summary: "The members, in the format of Canonical's MicroCeph",
    reply: z.array(clusterMember),
  },
  issueToken: {
    summary: "Create a join token for one node. The token's secret is shown only in this reply",
    body: tokenRequest,
    reply: issuedToken,
  },
  inviteMachine: {
    summary: "Create a join token that is valid for an hour, for one node that keeps its own name",
    body: z.strictObject({}),
    reply: issuedToken,
  },
  tokens: {
    summary: "List the join tokens, without their secrets",
    reply: z.array(shownToken),
  },
  revokeToken: {
    summary: "Revoke an unused join token",
    params: tokenParams,
    reply: tokenParams,
  },
  joinByToken: {
    summary: "Join a cluster with a join token. The job's result is {cluster, name}",
    body: tokenJoinRequest,
    result: z.object({ cluster: z.string(), name: z.string() }),
  },
  planRemoval: {
    summary: "Preview the removal of a member without changing anything",
    body: removalRequest,
    reply: removalPlan,
  },
  removeMember: {
    summary:
      "Move a member's data and roles to other members, then remove the member. The job's result is {name, id}",
    body: removalRequest,
    result: removalReply,
  },
  cancelRemoval: {
    summary: "Cancel a removal; roles that have already moved are not moved back",
    body: z.strictObject({ node: nodeReference }),
    reply: removalReply.extend({ unchanged: unchangedFlag }),
  },
  takeBack: {
    summary:
      "Give a reinstalled host its name, roles, disks and backup targets again, and remove its former identity. The job's result is {name, osds, warnings}, with `unchanged: true` if the host was already back",
    body: z.strictObject({
      node: nodeReference,
      consent: flag("remove the member's OSDs that are not attached to the host"),
    }),
    result: takeBackReply,
  },
  renameMember: {
    summary: "Rename a member; the member's name in Ceph (its handle) does not change",
    params: z.strictObject({ node: nodeReference }),
    body: z.strictObject({ name }),
    reply: removalReply,
  },
  migrate: {
    summary:
      "Move the voter, monitor, manager and metadata server roles from one member to another. The job's result is a MigrationReply object",
    body: migrationRequest,
    result: migrationReply,
  },
} as const satisfies Record<string, Endpoint>;
