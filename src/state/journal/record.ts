import { hash } from "node:crypto";
import { z } from "zod";
import { canonicalJson } from "#ids/canonical-json.ts";
import { type EntryId, isEntryId, isPeerId, type PeerId } from "#ids/ids.ts";
import { type Json, jsonIn } from "#ids/json.ts";
import type { DecisionNumber, JournalRecord } from "./types.ts";

/**
 * The maximum size of a record in bytes of canonical JSON. It is small enough for several records to fit into one RPC
 * frame.
 */
export const maxRecordBytes = 128 * 1024;
/**
 * A label that is signed together with each record, so that a signature made for any other purpose is invalid for a
 * record.
 */
export const recordDomain = "journal-record";

/** Signs with the cluster's private key. The mesh's `signWithClusterKey` implements it. */
export type Sign<Key> = (key: Key, domain: string, data: string) => string;
/** Verifies a signature by the cluster's key. The mesh's `verifyWithClusterKey` implements it. */
export type Verify = (publicKey: string, domain: string, data: string, signature: string) => boolean;

const count = z.int().min(1);
const peer = z.custom<PeerId>(isPeerId, "not a PeerId");
const recordSchema = z.looseObject({
  v: z.literal(1),
  generation: count,
  revision: count,
  epoch: count,
  at: z.iso.datetime(),
  by: peer,
  entry: z.custom<EntryId>(isEntryId, "not an entry id"),
  event: z.enum(["open", "restamp", "handed", "done", "abandoned"]),
  kind: z.string().regex(/^[a-z][a-z.-]{0,40}$/),
  body: z.json(),
  agent: peer.nullable(),
  result: z.json(),
  reason: z.string().max(1000),
  previous: z.string().regex(/^([0-9a-f]{64})?$/),
  seal: z.string().max(200).optional(),
  signature: z.string().max(200),
});

/** Parses an untrusted record, and returns undefined if it is invalid. Unknown fields are preserved. */
export function parseRecord(value: unknown): JournalRecord | undefined {
  try {
    const parsed = recordSchema.safeParse(value);
    return parsed.success ? (parsed.data as JournalRecord) : undefined;
  } catch {
    // The value is nested so deeply that the stack overflowed.
    return undefined;
  }
}

/** Like `parseRecord`, for JSON text. */
export function parseRecordText(text: string): JournalRecord | undefined {
  return parseRecord(jsonIn(text));
}

export function numberOf(record: JournalRecord): DecisionNumber {
  return { generation: record.generation, revision: record.revision };
}

/** The text that the signature covers: every field except the signature. */
export function signedText(record: Omit<JournalRecord, "signature">): string {
  const { signature: _, ...rest } = record as JournalRecord;
  return canonicalJson(rest as unknown as Json);
}

/** The text that the seal covers: every field except the signature and the seal. */
export function withoutSeal(record: Omit<JournalRecord, "signature">): string {
  const { seal: _, ...rest } = record;
  return signedText(rest);
}

/** The record's SHA-256 in hex, which the next record stores in `previous`. */
export function hashOf(record: JournalRecord): string {
  return hash("sha256", canonicalJson(record as unknown as Json));
}
