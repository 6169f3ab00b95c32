import { z } from "zod";
import type { ClusterId, EntryId, PeerId } from "../../ids/ids.ts";
import { isClusterId, isEntryId, isPeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { keyStepSchema, maxSuccession } from "../identity/succession.ts";

/** The version in every lobby message. Unknown fields are ignored. Unknown kinds of request are counted and refused. */
export const lobbyVersion = 1;
/** The maximum size of a request or reply, in bytes of JSON. */
export const maxLobbyFrameBytes = 4096;
/** The maximum number of PeerIds in a message. 24 × 55 bytes leave enough space for the rest of a frame. */
export const maxSeenPeers = 24;
/** The maximum lengths of the other lists in a message. */
export const maxListedClusters = 4;
export const maxListedFoundings = 8;
export const maxListedNetworks = 8;
export const maxContacts = 8;
export const maxContactAddresses = 4;

const version = z.literal(lobbyVersion);
const peer = z.custom<PeerId>(isPeerId, "not a PeerId");
const cluster = z.custom<ClusterId>(isClusterId, "not a cluster id");
const entry = z.custom<EntryId>(isEntryId, "not a journal entry id");
const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER);
const port = z.number().int().min(1).max(65535);
const address = z.string().min(2).max(64);
const base64 = z
  .string()
  .max(128)
  .regex(/^[A-Za-z0-9+/]+=*$/);
// A name from another node. Names are printed on terminals, so control characters are removed when a message is parsed.
export const label = z
  .string()
  .max(64)
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the purpose is to remove them
  .transform((text) => text.replace(/[\u0000-\u001f\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g, ""));
/** A certificate or tombstone, which `identity/certificate.ts` parses and verifies. */
const signed = z.record(z.string(), z.unknown());

/** The number of a decision, ordered first by generation and then by the journal's sequence number (`revision`). */
export const decisionNumberSchema = z.object({ generation: count, revision: count });
export interface DecisionNumber {
  readonly generation: number;
  readonly revision: number;
}

/**
 * An attempt to create a cluster (a "founding") that a node knows of. `firm` means that the cluster may already exist,
 * because the founder has committed or a claimed node has confirmed.
 */
const founding = z.object({ cluster, founder: peer.nullable(), firm: z.boolean() });

/** A node's view of the network. A founder uses these views to decide whether it has a majority. */
const lobbyViewFields = {
  /** Up to 24 nodes without a cluster that have answered this node. `seesCount` is their full number. */
  sees: z.array(peer).max(maxSeenPeers),
  seesCount: count,
  /** The clusters for which a member has presented a certificate to this node in the last 30 s. */
  clusters: z.array(cluster).max(maxListedClusters),
  /** The attempts to create a cluster that this node sees, except the attempt that it takes part in. */
  foundings: z.array(founding).max(maxListedFoundings),
  /** The subnets (CIDR) of this node's interfaces. */
  networks: z.array(z.string().max(64)).max(maxListedNetworks),
};
const lobbyViewSchema = z.object(lobbyViewFields);
export type LobbyView = z.infer<typeof lobbyViewSchema>;

/**
 * The reply to `hello`, in which a node describes itself. The connection proves only `id`, and only `certificate`
 * proves membership of a cluster.
 */
export const helloReplySchema = z.object({
  v: version,
  id: peer,
  name: label,
  version: label,
  /** The newest format that the node supports. */
  format: count.optional(),
  state: z.enum(["fresh", "claimed", "member", "removed"]),
  window: z.object({ open: z.boolean(), until: z.string().max(40).nullable() }),
  disks: z.object({ count, bytes: count }),
  /**
   * Whether the node is willing to create a cluster now. False while its join window is closed, and after a failed
   * attempt.
   */
  mayFound: z.boolean(),
  /** The cluster that the node is creating. `founded` becomes true when the node has committed to it. */
  founding: cluster.nullable(),
  founded: z.boolean(),
  /** The claim that the node has accepted. `founder` is null if the claim came from a member. */
  claim: z
    .looseObject({ cluster, founder: peer.nullable(), confirmed: z.boolean(), entry: entry.nullable() })
    .nullable(),
  /** The cluster that an operator has chosen for the node with `mesh join`. */
  joining: cluster.nullable(),
  ...lobbyViewFields,
  cluster: z.object({ id: cluster, name: label }).nullable(),
  certificate: signed.nullable(),
  meshPort: port.nullable(),
});
export type HelloReply = z.infer<typeof helloReplySchema>;

const contactSchema = z.object({
  peer,
  addresses: z.array(address).max(maxContactAddresses),
  port: port.nullable(),
});
/** Where a member can be dialled in the mesh. */
export type Contact = z.infer<typeof contactSchema>;

/**
 * `port` is the sender's lobby port. It lets the receiver send a hello back if multicast works in only one direction.
 */
const hello = z.object({ v: version, kind: z.literal("hello"), port: port.optional() });

/**
 * A claim by a node that is creating a cluster. The new cluster's key signs the cluster ID, the founder and the claimed
 * node.
 */
const founderClaim = z.object({
  v: version,
  kind: z.literal("claim"),
  as: z.literal("founder"),
  cluster,
  clusterKey: base64,
  name: label,
  signature: base64,
});
/**
 * A claim by a member. `entry` is the journal entry that reserves the admission, and `number` identifies its first
 * record.
 */
const memberClaim = z.object({
  v: version,
  kind: z.literal("claim"),
  as: z.literal("member"),
  certificate: signed,
  clusterName: label,
  entry,
  number: decisionNumberSchema,
});
const confirm = z.object({ v: version, kind: z.literal("confirm"), cluster });
/**
 * Withdraws a claim. The founder sends it, or a member with its certificate. A claim with a later number than `upTo` is
 * kept.
 */
const release = z.object({
  v: version,
  kind: z.literal("release"),
  cluster,
  certificate: signed.nullable(),
  upTo: decisionNumberSchema.nullable(),
});
const admit = z.object({
  v: version,
  kind: z.literal("admit"),
  certificate: signed,
  clusterName: label,
  contacts: z.array(contactSchema).max(maxContacts),
});
/** The chain of replacements from the cluster's first key to its current key. The previous release does not send it. */
const succession = z.array(keyStepSchema).max(maxSuccession).optional();
const introduce = z.object({
  v: version,
  kind: z.literal("introduce"),
  certificate: signed,
  meshPort: port.nullable(),
  succession,
});
/** A fresh node proves to a member that it has a join token. `id` is the ID under which members store the token. */
const tokenProof = z.object({
  v: version,
  kind: z.literal("token-proof"),
  cluster,
  id: z.string().regex(/^[0-9a-f]{16}$/),
  proof: base64,
});
/**
 * A fresh node presents the token's secret itself. Nodes of the previous release do this, and so does any node whose
 * token was created by that release.
 */
const token = z.object({
  v: version,
  kind: z.literal("token"),
  cluster,
  secret: z.string().regex(/^[A-Za-z0-9_-]{22,64}$/),
});
/**
 * `number` identifies the claim's reservation, so that a member whose journal copy is older does not deny the claim.
 */
const claimStatus = z.object({
  v: version,
  kind: z.literal("claim-status"),
  cluster,
  number: decisionNumberSchema.nullable(),
});

const requestSchemas = {
  hello,
  claim: z.discriminatedUnion("as", [founderClaim, memberClaim]),
  confirm,
  release,
  admit,
  introduce,
  "token-proof": tokenProof,
  token,
  "claim-status": claimStatus,
} as const;
export type LobbyRequestKind = keyof typeof requestSchemas;

export type HelloRequest = z.infer<typeof hello>;
export type FounderClaimRequest = z.infer<typeof founderClaim>;
export type MemberClaimRequest = z.infer<typeof memberClaim>;
export type ConfirmRequest = z.infer<typeof confirm>;
export type ReleaseRequest = z.infer<typeof release>;
export type AdmitRequest = z.infer<typeof admit>;
export type IntroduceRequest = z.infer<typeof introduce>;
export type TokenProofRequest = z.infer<typeof tokenProof>;
export type TokenRequest = z.infer<typeof token>;
export type ClaimStatusRequest = z.infer<typeof claimStatus>;
export type LobbyRequest =
  | HelloRequest
  | FounderClaimRequest
  | MemberClaimRequest
  | ConfirmRequest
  | ReleaseRequest
  | AdmitRequest
  | IntroduceRequest
  | TokenProofRequest
  | TokenRequest
  | ClaimStatusRequest;

/** The stable codes with which a node refuses a request. */
export const refusalCodes = [
  "not-fresh",
  "window-closed",
  "two-clusters",
  "other-cluster",
  "not-this-cluster",
  "other-founding",
  "listening",
  "bad-proof",
  "no-claim",
  "not-a-member",
  "bad-token",
  "admission-closed",
] as const;
export type RefusalCode = (typeof refusalCodes)[number];

/**
 * With the refusal `listening`, the time for which the node will keep listening, if known. An invalid value is ignored.
 */
export const retryInMs = z.number().positive().max(3_000).optional().catch(undefined);
const refusal = z.object({ v: version, refused: z.enum(refusalCodes), retryInMs });
export type Refusal = z.infer<typeof refusal>;
const failure = z.object({ error: z.string().max(64) });

/** The reply to `claim` and `confirm`, sent once the node has stored the claim on disk. */
const accepted = z.object({ v: version, ok: z.literal(true), ...lobbyViewFields });
export type Accepted = z.infer<typeof accepted>;
export const claimReplySchema = z.union([accepted, refusal, failure]);

const done = z.object({ v: version, ok: z.literal(true) });
export const plainReplySchema = z.union([done, refusal, failure]);

const introduced = z.object({
  v: version,
  ok: z.literal(true),
  certificate: signed,
  meshPort: port.nullable(),
  succession,
});
const tombstoneReply = z.object({ v: version, tombstone: signed });
export const introduceReplySchema = z.union([introduced, tombstoneReply, refusal, failure]);

/**
 * The reply to `claim-status`.
 * - `founding`: the responder is still creating the cluster.
 * - `reserved`: the journal has an open entry for the admission, or will get one.
 * - `admitted`: the reply includes the certificate.
 * - `behind`: the responder's copy of the journal is too old to answer.
 * - `unknown`: the claim can never succeed.
 */
const claimStatusReply = z.discriminatedUnion("status", [
  z.object({ v: version, status: z.enum(["founding", "reserved", "behind", "unknown"]) }),
  z.object({
    v: version,
    status: z.literal("admitted"),
    certificate: signed,
    clusterName: label,
    contacts: z.array(contactSchema).max(maxContacts),
  }),
]);
export type ClaimStatusReply = z.infer<typeof claimStatusReply>;
export const claimStatusReplySchema = z.union([claimStatusReply, refusal, failure]);

export type ParsedRequest =
  | { readonly ok: true; readonly request: LobbyRequest }
  | { readonly ok: false; readonly error: "unknown-kind" | "bad-version" | "bad-request" | "too-large" };

/** Parses and validates one untrusted request. */
export function parseLobbyRequest(value: unknown): ParsedRequest {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    return { ok: false, error: "bad-request" };
  }
  const { kind, v } = value as { kind?: unknown; v?: unknown };
  if (v !== lobbyVersion) return { ok: false, error: "bad-version" };
  if (typeof kind !== "string" || !Object.hasOwn(requestSchemas, kind)) {
    return { ok: false, error: "unknown-kind" };
  }
  if (frameBytes(value as Json) > maxLobbyFrameBytes) return { ok: false, error: "too-large" };
  const parsed = requestSchemas[kind as LobbyRequestKind].safeParse(value);
  return parsed.success ? { ok: true, request: parsed.data } : { ok: false, error: "bad-request" };
}

/** The size of a message on the wire, without its length prefix. */
export function frameBytes(value: Json): number {
  return Buffer.byteLength(JSON.stringify(value));
}
