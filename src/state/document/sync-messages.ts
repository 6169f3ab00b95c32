import { z } from "zod";
import { type ClusterId, isClusterId } from "#ids/ids.ts";
import { observationSchema } from "./observations.ts";

/** The maximum number of base64 characters in one request or reply, so that a frame stays under 3 MiB. */
export const partLength = 2 * 1024 * 1024;
/**
 * A long Automerge sync message is split into at most this many parts, with one request or reply for each part. If the
 * changes do not fit, `boundedSyncMessage` leaves the remaining changes for later messages.
 */
export const maxParts = 16;
export const maxMessageBytes = (maxParts * partLength * 3) / 4;

const head = z.string().regex(/^[0-9a-f]{64}$/);
export const headsSchema = z.array(head).max(4096);
const cluster = z.custom<ClusterId>(isClusterId);
const count = z.int().min(0);
const data = z.base64().max(partLength);
const session = z.string().min(1).max(64);
const bucket = z.string().regex(/^[0-9a-f]{1,2}$/);
const items = z.array(observationSchema);

/**
 * The requests with which members synchronise the document (protocol version 1).
 * - `heads` asks whether the two copies of the document differ.
 * - `sync` carries a message of Automerge's sync protocol, split into parts if the message is long. If `data` is null,
 *   the request only asks for the responder's next message.
 * - `more` fetches the next part of the last reply.
 * - `observations` compares the digests of the observations' hash buckets. It also carries the observations that the
 *   responder lacked according to its last reply. It is used only once the document has been compacted.
 * - `snapshot` fetches the settings from a responder that is in a later document epoch.
 */
export const syncRequest = z.discriminatedUnion("kind", [
  z.looseObject({ v: z.literal(1), kind: z.literal("heads"), cluster, epoch: count, heads: headsSchema }),
  z.looseObject({
    v: z.literal(1),
    kind: z.literal("sync"),
    cluster,
    epoch: count,
    heads: headsSchema,
    /**
     * A request with an unused session ID begins a new session. `n` numbers the messages of a session, starting at 0.
     */
    session,
    n: count,
    part: count,
    of: z.int().min(1).max(maxParts),
    data: data.nullable(),
  }),
  z.looseObject({ v: z.literal(1), kind: z.literal("more"), cluster, epoch: count, session, part: count }),
  z.looseObject({
    v: z.literal(1),
    kind: z.literal("observations"),
    cluster,
    epoch: count,
    digests: z.record(bucket, z.string().max(64)),
    items,
  }),
  z.looseObject({ v: z.literal(1), kind: z.literal("snapshot"), cluster, epoch: count, session }),
]);
export type SyncRequest = z.infer<typeof syncRequest>;

/**
 * The reasons for refusing a sync request.
 * - `cluster`, `epoch`: the documents differ in that respect, and must not be merged.
 * - `busy`: too many requests, so retry later.
 * - `session`: the session is unknown, so begin a new one.
 * - `damaged`: the message cannot be merged.
 * - `request`: the request is invalid.
 */
export const refusals = ["cluster", "epoch", "busy", "session", "damaged", "request"] as const;
export type Refusal = (typeof refusals)[number];

export const syncReply = z.discriminatedUnion("kind", [
  z.looseObject({ v: z.literal(1), kind: z.literal("heads"), heads: headsSchema, refetching: z.boolean() }),
  /** Acknowledges a part, and asks for the next. */
  z.looseObject({ v: z.literal(1), kind: z.literal("part") }),
  z.looseObject({
    v: z.literal(1),
    kind: z.literal("sync"),
    heads: headsSchema,
    refetching: z.boolean(),
    of: z.int().min(1).max(maxParts),
    data: data.nullable(),
  }),
  z.looseObject({ v: z.literal(1), kind: z.literal("more"), data }),
  z.looseObject({ v: z.literal(1), kind: z.literal("observations"), buckets: z.array(bucket), items }),
  z.looseObject({
    v: z.literal(1),
    kind: z.literal("snapshot"),
    epoch: count,
    of: z.int().min(1).max(maxParts),
    data,
  }),
  /** A refusal with the reason `epoch` includes the responder's epoch. */
  z.looseObject({
    v: z.literal(1),
    kind: z.literal("refused"),
    reason: z.enum(refusals),
    epoch: count.optional(),
  }),
]);
export type SyncReply = z.infer<typeof syncReply>;

/** Encodes a sync message as base64 parts. Throws RangeError if it is longer than the other side accepts. */
export function split(message: Uint8Array): string[] {
  const text = Buffer.from(message).toString("base64");
  const parts: string[] = [];
  for (let at = 0; at < text.length; at += partLength) parts.push(text.slice(at, at + partLength));
  if (parts.length > maxParts) throw new RangeError(`a sync message of ${message.length} bytes is too long`);
  return parts;
}

export function join(parts: readonly string[]): Uint8Array {
  return Buffer.from(parts.join(""), "base64");
}

export function sameHeads(a: readonly string[] | undefined, b: readonly string[]): boolean {
  return a !== undefined && a.length === b.length && a.every((head, n) => head === b[n]);
}
