import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { name, nodeReference, type Shape, text, time } from "../../api/contract/shape.ts";

const admissionMode = z.enum(["auto", "approve", "closed"]);
export type AdmissionMode = Shape<typeof admissionMode>;

/** How a cluster takes fresh nodes; `until`: when `auto` turns to `approve`, null when it does not end. */
export const admission = z.object({ mode: admissionMode, until: time.nullable() });
export type Admission = Shape<typeof admission>;

/** Whether this node takes a claim, and until when; null: no end known. */
const claimWindow = z.object({ open: z.boolean(), until: time.nullable() });

export const nodeState = z.enum(["fresh", "claimed", "member", "removed"]);
export type NodeState = Shape<typeof nodeState>;

const selfStatus = z.object({
  id: z.string(),
  name,
  handle: z.string().nullable(),
  state: nodeState,
  window: claimWindow,
  /** Whom it sees and what it waits for, for people; null when it waits for nothing. */
  waitingFor: text.nullable(),
});
export type SelfStatus = Shape<typeof selfStatus>;

export const presence = z.enum(["alive", "suspect", "failed", "left"]);
export type Presence = Shape<typeof presence>;

const memberStatus = z.object({
  id: z.string(),
  name,
  handle: z.string(),
  addresses: z.array(z.string()),
  presence,
  lastSeen: time.nullable(),
  voter: z.boolean(),
  /** mon, mgr, mds, osd, rgw, nfs.<group> … */
  services: z.array(z.string()),
  zone: z.string().nullable(),
  maintenance: z.boolean().optional().describe("true if the member is in maintenance mode"),
  leaving: z
    .boolean()
    .optional()
    .describe("true if the member is being removed and its data and roles are moving to other members"),
});
export type MemberStatus = Shape<typeof memberStatus>;

const pendingNode = z.object({
  id: z.string(),
  name,
  address: z.string(),
  /** Four words, the same on both sides. */
  fingerprint: z.string(),
  windowOpen: z.boolean(),
  /** PeerIds of the members that see it. */
  seenBy: z.array(z.string()),
  firstSeen: time,
});
export type PendingNode = Shape<typeof pendingNode>;

const leaseStatus = z.object({
  /** PeerId of the voter that may decide now. */
  holder: z.string().nullable(),
  epoch: z.int().nullable(),
  /** `none`: this node has no cluster. */
  quorum: z.enum(["ok", "lost", "none"]),
  /** When this node found the quorum lost; absent while there is one. */
  lostSince: time.optional(),
  /** Journal number and time of the newest decision known here. */
  lastDecision: z.object({ number: z.int(), at: time }).nullable(),
});

/** Ceph's monitors: those that so many members want, those in its map, those in quorum. */
const monitorCounts = z.object({
  wanted: z.int(),
  total: z.int(),
  inQuorum: z.int(),
  missing: z.array(name).describe("members whose assigned monitor is not in quorum"),
});
export type MonitorCounts = Shape<typeof monitorCounts>;

/** `microceph mesh status --format json`: these keys are public and stable. */
export const meshStatus = z.object({
  asOf: time,
  cluster: z.object({ id: z.string(), name, fsid: z.string().nullable(), admission }).nullable(),
  self: selfStatus,
  lease: leaseStatus,
  monitors: monitorCounts
    .nullable()
    .optional()
    .describe("null if there are no monitors or they do not respond to this node"),
  members: z.array(memberStatus),
  pending: z.array(pendingNode),
  conflicts: z.array(z.object({ kind: z.string(), detail: text })),
});
export type MeshStatus = Shape<typeof meshStatus>;

const approveRequest = z
  .strictObject({ nodes: z.array(nodeReference).max(1000).default([]), all: z.boolean().default(false) })
  .refine((request) => request.all !== request.nodes.length > 0, {
    error: "specify either nodes or all",
  });
/** Nodes whose approval or refusal was recorded. */
const namedNodes = z.array(z.object({ id: z.string(), name, fingerprint: z.string() }));
export type NamedNodes = Shape<typeof namedNodes>;

const tenYears = 10 * 366 * 86_400;
/** `auto` ends after `forSeconds` (default 24 h), or never with `forever`; the other modes have no end. */
const admissionRequest = z
  .strictObject({
    mode: admissionMode,
    forSeconds: z.int().min(1).max(tenYears).optional(),
    forever: z.boolean().optional(),
  })
  .refine((request) => !(request.forSeconds !== undefined && request.forever), {
    error: "forSeconds and forever cannot be used together",
  })
  .refine((request) => request.mode === "auto" || (request.forSeconds === undefined && !request.forever), {
    error: "forSeconds and forever require mode auto",
  });

/** The words of this node with each cluster that could claim it, or with its own. */
const fingerprintReport = z.object({
  id: z.string(),
  name,
  fingerprints: z.array(z.object({ cluster: z.object({ id: z.string(), name }), words: z.string() })),
});
export type FingerprintReport = Shape<typeof fingerprintReport>;

/** Open the window; `cluster` (id, or name if unique) says whose claim to take. */
const joinRequest = z.strictObject({ cluster: name.optional() });
/** A lobby that is greeted by unicast, where no multicast goes. */
const staticPeer = z.object({ address: z.string(), port: z.int() });
export type StaticPeerReply = Shape<typeof staticPeer>;
const staticPeerRequest = z.strictObject({
  address: z.string().min(2).max(80).describe("ADDRESS, ADDRESS:PORT or [ADDRESS]:PORT"),
});

export const meshEndpoints = {
  mesh: {
    summary: "Cluster, this node, lease, members, pending nodes and conflicts",
    reply: meshStatus,
  },
  staticPeers: {
    summary: "Addresses that this node contacts by unicast for discovery",
    reply: z.array(staticPeer),
  },
  addStaticPeer: {
    summary: "Add an address for unicast discovery, for networks without multicast",
    body: staticPeerRequest,
    reply: z.array(staticPeer),
  },
  removeStaticPeer: {
    summary: "Remove an address from unicast discovery",
    body: staticPeerRequest,
    reply: z.array(staticPeer),
  },
  approve: {
    summary: "Approve pending nodes",
    body: approveRequest,
    reply: namedNodes,
  },
  deny: {
    summary: "Reject a pending node; a denial wins over a concurrent approval",
    body: z.strictObject({ node: nodeReference }),
    reply: namedNodes,
  },
  admission: {
    summary: "How the cluster admits new nodes",
    reply: admission,
  },
  setAdmission: {
    summary: "Set how the cluster admits new nodes",
    body: admissionRequest,
    reply: admission,
  },
  fingerprint: {
    summary: "The fingerprint words that both the node and the cluster display",
    reply: fingerprintReport,
  },
  join: {
    summary: "Open this node's join window, optionally for one cluster only",
    body: joinRequest,
    reply: selfStatus,
  },
  release: {
    summary: "Release this node from a cluster that claimed it but did not finish admitting it",
    body: z.strictObject({}),
    reply: selfStatus,
  },
} as const satisfies Record<string, Endpoint>;
