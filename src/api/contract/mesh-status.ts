import { z } from "zod";
import { name, type Shape, text, time } from "./shape.ts";

export const admissionMode = z.enum(["auto", "approve", "closed"]);
export type AdmissionMode = Shape<typeof admissionMode>;

/** How a cluster takes fresh nodes; `until`: when `auto` turns to `approve`, null when it does not end. */
export const admission = z.object({
  mode: admissionMode,
  until: time.nullable(),
  isFounding: z
    .literal(true)
    .optional()
    .describe(
      "set during the founding period, in which `auto` also ends before the cluster stores its first data",
    ),
});
export type Admission = Shape<typeof admission>;

/** A machine that has joined during the founding period, or that helped to form the cluster and is still joining. */
export const founder = z.object({
  id: z.string(),
  name,
  address: z.string().nullable(),
  isMember: z.boolean(),
});
export type Founder = Shape<typeof founder>;

/** Whether this node takes a claim, and until when; null: no end known. */
const claimWindow = z.object({ open: z.boolean(), until: time.nullable() });

export const nodeState = z.enum(["fresh", "claimed", "member", "removed"]);

export const selfStatus = z.object({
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

export const memberStatus = z.object({
  id: z.string(),
  name,
  handle: z.string(),
  addresses: z.array(z.string()),
  presence,
  lastSeen: time.nullable(),
  build: z
    .string()
    .nullable()
    .optional()
    .describe(
      "the exact build that the member runs, as a Debian version; null if the member is not alive or reports no build",
    ),
  lastBuild: z
    .string()
    .optional()
    .describe("the build that a member last reported; present only while the member is not alive"),
  previousBuild: z
    .string()
    .optional()
    .describe(
      "the build from which the member starts its daemons; present only while its update is unfinished",
    ),
  voter: z.boolean(),
  notVoting: z
    .boolean()
    .optional()
    .describe("true if the member is an online voter whose etcd does not vote"),
  systemDiskFailed: z
    .boolean()
    .optional()
    .describe("true if the member is a voter that stays online although its system disk has failed"),
  systemDiskFull: z
    .boolean()
    .optional()
    .describe("true if the member is a voter whose system disk is full or nearly full"),
  slowSystemDisk: z
    .object({
      flushMs: z.int().describe("the typical duration of the flushes that showed the disk to be slow"),
      seconds: z.int().describe("for how long the disk has been slow"),
    })
    .optional()
    .describe("present while the member's system disk is slow"),
  /** mon, mgr, mds, osd, rgw, nfs.<group> … */
  services: z.array(z.string()),
  zone: z.string().nullable(),
  maintenance: z.boolean().optional().describe("true if the member is in maintenance mode"),
  rebooting: z
    .literal(true)
    .optional()
    .describe(
      "set if the maintenance began because the host was shut down, and ends when the host has started",
    ),
  leaving: z
    .boolean()
    .optional()
    .describe("true if the member is being removed and its data and roles are moving to other members"),
  outdated: z
    .boolean()
    .optional()
    .describe("true if the member is running, but is refused because its version lacks the cluster's format"),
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
  /** Why the node cannot be admitted, even with an open join window and an approval. */
  obstacle: text.optional(),
});
export type PendingNode = Shape<typeof pendingNode>;

export const leaseStatus = z.object({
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

const formatStatus = z.object({
  inForce: z.int().describe("the format of what the members store and send to each other"),
  next: z.int().nullable().describe("the format that the cluster switches to next; null if there is none"),
  obstacles: z.array(text).describe("why the cluster has not switched to the next format yet"),
});
export type FormatStatus = Shape<typeof formatStatus>;

/** `microceph mesh status --format json`: these keys are public and stable. */
export const meshStatus = z.object({
  asOf: time,
  cluster: z
    .object({ id: z.string(), name, fsid: z.string().nullable(), admission, format: formatStatus.optional() })
    .nullable(),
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
