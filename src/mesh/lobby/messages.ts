import { z } from "zod";
import { type ClusterId, type EntryId, isClusterId, isEntryId, isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { keyStepSchema, maxSuccession } from "../identity/succession.ts";

/** The version in every lobby message. Unknown fields are ignored. Unknown kinds of request are counted and refused. */
export const lobbyVersion = 1;
/** The maximum size of a request or reply, in bytes of JSON. */
export const maxLobbyFrameBytes = 4096;
/**
 * The maximum number of PeerIds in a lobby message. A PeerId takes 55 bytes, so 24 of them leave enough space for the
 * message's other fields within `maxLobbyFrameBytes`.
 */
export const maxSeenPeers = 24;
/**
 * The maximum numbers of clusters, attempts to create a cluster, subnets, member contacts, and addresses per contact
 * that one lobby message may list.
 */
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
 * because the founder has committed or a node has confirmed the founder's claim.
 */
const founding = z.object({ cluster, founder: peer.nullable(), firm: z.boolean() });

/**
 * The "lobby view": the other nodes and clusters that a node sees on the network. A founder combines the lobby views of
 * the nodes that it claims, to decide whether a majority of all fresh nodes supports it.
 */
const lobbyViewFields = {
  /**
   * The nodes without a cluster that have answered this node's hello. The list holds at most 24 nodes, and `seesCount`
   * is the total number.
   */
  sees: z.array(peer).max(maxSeenPeers),
  seesCount: count,
  /**
   * The clusters that this node knows to exist, because one of their members has presented a certificate in the last
   * 30 s.
   */
  clusters: z.array(cluster).max(maxListedClusters),
  /** The attempts to create a cluster that this node sees, except the attempt that it takes part in. */
  foundings: z.array(founding).max(maxListedFoundings),
  /** The subnets (CIDR) of this node's interfaces. */
  networks: z.array(z.string().max(64)).max(maxListedNetworks),
};
const lobbyViewSchema = z.object(lobbyViewFields);
export type LobbyView = z.infer<typeof lobbyViewSchema>;

/**
 * The reply to `hello`, in which a node describes itself. Most fields are unverified. The connection's handshake proves
 * the field `id`. Only the field `certificate` proves that the node is a member of a cluster.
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
   * Whether the node is willing to create a cluster now. False while the node's join window is closed, and for a while
   * after the node has failed to create a cluster.
   */
  mayFound: z.boolean(),
  /**
   * The ID of the cluster that the node is creating, or null. `founded` becomes true once the node has committed to
   * creating that cluster.
   */
  founding: cluster.nullable(),
  founded: z.boolean(),
  /** The claim that the node has accepted. `founder` is null if the claim came from a member of an existing cluster. */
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

/** The newest format that the sender of a claim supports. Version 0.4.0 states it only in its hello reply. */
const claimerFormat = count.optional();
/**
 * A claim by a node that is creating a cluster. The new cluster's key signs the cluster ID, the founder and the claimed
 * node.
 */
const founderClaim = z.object({
  v: version,
  kind: z.literal("claim"),
  as: z.literal("founder"),
  format: claimerFormat,
  cluster,
  clusterKey: base64,
  name: label,
  signature: base64,
});
/**
 * A claim by a member of an existing cluster. `entry` is the ID of the open `member.admit` decision for the claimed
 * node, and `number` is the number with which that decision was opened.
 */
const memberClaim = z.object({
  v: version,
  kind: z.literal("claim"),
  as: z.literal("member"),
  format: claimerFormat,
  certificate: signed,
  clusterName: label,
  entry,
  number: decisionNumberSchema,
});
const confirm = z.object({ v: version, kind: z.literal("confirm"), cluster });
/**
 * The request that withdraws a claim from a claimed node. The sender is either the founder that made the claim, or a
 * member of the cluster. A member must include its certificate. If the node's claim has a higher decision number than
 * `upTo`, the node ignores the request and keeps the claim.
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
/** The list of replacements that lead from the cluster's first key to its current key. */
const succession = z.array(keyStepSchema).max(maxSuccession);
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
 * The request with which a claimed node asks for the status of its claim. `number` is the decision number that came
 * with the claim. If a member's copy of the journal does not contain that decision yet, the member answers `behind`.
 * The member must not answer `unknown` then, because the node would drop a valid claim.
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
 * An optional field of the refusal `listening`. With that refusal, a node reports that it is still discovering other
 * nodes and accepts no claim yet. The field gives the milliseconds until the node can accept a claim. An invalid value
 * is ignored.
 */
export const retryInMs = z.number().positive().max(3_000).optional().catch(undefined);
const refusal = z.object({ v: version, refused: z.enum(refusalCodes), retryInMs });
export type Refusal = z.infer<typeof refusal>;
const failure = z.object({ error: z.string().max(64) });

/** The reply to `claim` and `confirm`, sent once the node has stored the claim on disk. */
const accepted = z.object({ v: version, ok: z.literal(true), ...lobbyViewFields });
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
 * - `reserved`: the cluster has opened a decision to admit the node, or will open such a decision.
 * - `admitted`: the node was admitted, and the reply includes its certificate.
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
