import { z } from "zod";
import { canonicalJson } from "../../ids/canonical-json.ts";
import type { ClusterId, Handle, PeerId } from "../../ids/ids.ts";
import { isClusterId, isHandle, isPeerId } from "../../ids/ids.ts";
import {
  type ClusterKey,
  clusterIdOf,
  type KeyPair,
  signWithClusterKey,
  verifyWithClusterKey,
} from "./cluster-key.ts";

/** What a certificate says of its holder; `decision` is the number of the admitting decision in `generation`. */
export interface MemberFields {
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly generation: number;
  readonly decision: number;
}

interface SignedByCluster extends MemberFields {
  readonly v: 1;
  readonly cluster: ClusterId;
  /** Base64 of the raw Ed25519 public key whose hash is `cluster`. */
  readonly clusterKey: string;
  /** Base64; covers every other field, also ones that this version does not know. */
  readonly signature: string;
}

/**
 * Proof, to nodes that have no journal, that the cluster admitted this peer. To members only the journal proves that,
 * so one that has ended shuts nobody out.
 */
export interface MemberCertificate extends SignedByCluster {
  /** End, in milliseconds since the epoch; certificates of the release before have none. */
  readonly until?: number;
  /**
   * By the key that took the place of the cluster's first one, over all but this and `signature`: who signed has not
   * been removed. Members of the release before go by `signature` alone.
   */
  readonly seal?: { readonly key: string; readonly signature: string };
  /** The key of the seal seals the journal, too: a copy that is begun with this in hand must go back from such a record. */
  readonly sealsJournal?: true;
}

/** Milliseconds for which a certificate is good; members renew it when half of that is left. */
export const certificateLifetimeMs = 7 * 86_400_000;

/** Proof that the cluster removed this peer; later than any certificate with a lower (generation, decision). */
export interface Tombstone extends SignedByCluster {
  readonly tombstone: true;
}

const certificateDomain = "member-certificate";
const sealDomain = "member-certificate-seal";
const tombstoneDomain = "tombstone";
/** Longest certificate or tombstone, as canonical JSON in bytes; one has about 400. */
export const maxCertificateBytes = 2048;

const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER);
const fields = {
  v: z.literal(1),
  cluster: z.custom<ClusterId>(isClusterId, "not a cluster id"),
  clusterKey: z.string().length(44),
  peer: z.custom<PeerId>(isPeerId, "not a PeerId"),
  handle: z.custom<Handle>(isHandle, "not a handle"),
  generation: count,
  decision: count,
  signature: z.string().length(88),
};
const certificateSchema = z.looseObject({
  ...fields,
  until: count.optional(),
  sealsJournal: z.literal(true).optional(),
  seal: z.strictObject({ key: z.string().length(44), signature: z.string().length(88) }).optional(),
});
const tombstoneSchema = z.looseObject({ ...fields, tombstone: z.literal(true) });

/** `until`: its end, in milliseconds since the epoch. */
export function signCertificate(
  member: MemberFields & Pick<MemberCertificate, "until" | "sealsJournal">,
  key: ClusterKey,
): MemberCertificate {
  const { until, sealsJournal } = member;
  const statement = {
    ...signedFields(member, key),
    ...(until === undefined ? {} : { until: Math.floor(until) }),
    ...(sealsJournal === undefined ? {} : { sealsJournal }),
  };
  const { successor } = key;
  const body = successor === undefined ? statement : { ...statement, seal: sealOf(statement, successor) };
  return { ...body, signature: signWithClusterKey(key, certificateDomain, canonicalJson(body)) };
}

function sealOf(statement: object, successor: KeyPair): { key: string; signature: string } {
  return {
    key: successor.publicKey,
    signature: signWithClusterKey(successor, sealDomain, canonicalJson(statement)),
  };
}

/** The key whose holder made a verified certificate: the cluster's first, or what took its place. */
export function signerOf({ clusterKey, seal }: MemberCertificate): string {
  return seal?.key ?? clusterKey;
}

export function signTombstone(member: MemberFields, key: ClusterKey): Tombstone {
  const body = { ...signedFields(member, key), tombstone: true as const };
  return { ...body, signature: signWithClusterKey(key, tombstoneDomain, canonicalJson(body)) };
}

/** What `verifyCertificate` may be asked to check besides the signature. */
export interface Expected {
  readonly cluster?: ClusterId;
  readonly peer?: PeerId;
  /** Milliseconds since the epoch at which it must be good still: for who has no journal to go by. */
  readonly at?: number;
}

/**
 * The certificate in `value`, or undefined unless its shape, size, key, cluster id and signature fit. It says
 * who was admitted, not who shows it: compare `peer` with the identity that the connection proved.
 */
export function verifyCertificate(value: unknown, expected: Expected = {}): MemberCertificate | undefined {
  const parsed = certificateSchema.safeParse(value);
  if (!parsed.success || !isSigned(parsed.data, certificateDomain, expected)) return undefined;
  // A field that is there is not `undefined`: the text was JSON.
  const certificate = parsed.data as MemberCertificate;
  return hasExpired(certificate, expected.at) || !isSealValid(certificate) ? undefined : certificate;
}

/** Never without a time to compare with, nor where it has no end. */
export function hasExpired({ until }: Pick<MemberCertificate, "until">, at: number | undefined): boolean {
  return until !== undefined && at !== undefined && until <= at;
}

function isSealValid({ seal, signature: _, ...statement }: MemberCertificate): boolean {
  if (seal === undefined) return true;
  return verifyWithClusterKey(seal.key, sealDomain, canonicalJson(statement), seal.signature);
}

/** The tombstone in `value`, under the same checks. */
export function verifyTombstone(value: unknown, expected: Expected = {}): Tombstone | undefined {
  const parsed = tombstoneSchema.safeParse(value);
  if (!parsed.success || !isSigned(parsed.data, tombstoneDomain, expected)) return undefined;
  return parsed.data;
}

function signedFields(member: MemberFields, key: ClusterKey): Omit<SignedByCluster, "signature"> {
  const { peer, handle, generation, decision } = member;
  return { v: 1, cluster: key.id, clusterKey: key.publicKey, peer, handle, generation, decision };
}

type Unverified = z.infer<typeof certificateSchema> | z.infer<typeof tombstoneSchema>;

function isSigned(value: Unverified, domain: string, expected: Expected): boolean {
  if (expected.cluster !== undefined && value.cluster !== expected.cluster) return false;
  if (expected.peer !== undefined && value.peer !== expected.peer) return false;
  try {
    if (clusterIdOf(value.clusterKey) !== value.cluster) return false;
    const { signature, ...body } = value;
    const text = canonicalJson(body);
    if (Buffer.byteLength(text) > maxCertificateBytes) return false;
    return verifyWithClusterKey(value.clusterKey, domain, text, signature);
  } catch {
    // An unknown field that JSON has no form for, or nested too deep.
    return false;
  }
}
