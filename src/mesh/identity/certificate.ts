import { z } from "zod";
import { canonicalJson } from "#ids/canonical-json.ts";
import { type ClusterId, type Handle, isClusterId, isHandle, isPeerId, type PeerId } from "#ids/ids.ts";
import {
  type ClusterKey,
  clusterIdOf,
  type KeyPair,
  signWithClusterKey,
  verifyWithClusterKey,
} from "./cluster-key.ts";

/**
 * Identifies the member that a certificate or tombstone is about. `generation` and `decision` together are the number
 * of the decision that admitted or removed the member.
 */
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
  /** The signature in base64. It covers every other field, including fields that this version does not know. */
  readonly signature: string;
}

/**
 * Proves that the cluster admitted this peer. The proof is meant for nodes that have no copy of the journal, such as
 * fresh nodes. Members check the journal instead, so a member whose certificate has expired can still use the mesh.
 */
export interface MemberCertificate extends SignedByCluster {
  /** The expiry time in epoch milliseconds. Certificates from build b3edead do not expire. */
  readonly until?: number;
  /**
   * A second signature, made with the cluster's successor key, over all fields except `seal` and `signature`. A removed
   * voter knows the cluster's first key but not the successor key, so it cannot forge the seal.
   */
  readonly seal?: { readonly key: string; readonly signature: string };
  /**
   * Set if the successor key that sealed this certificate also seals the journal's records. When the new member first
   * fetches the journal from a non-voter, the last fetched record must then have a seal from that key. This protects
   * the new member against a journal that a removed voter has forged.
   */
  readonly sealsJournal?: true;
}

/** How long a certificate is valid. A member renews its certificate when half of this time is left. */
export const certificateLifetimeMs = 7 * 86_400_000;

/**
 * Proof that the cluster removed this peer. A tombstone overrides each certificate of the peer that has a lower
 * decision number. That number consists of the fields `generation` and `decision`.
 */
export interface Tombstone extends SignedByCluster {
  readonly tombstone: true;
}

const certificateDomain = "member-certificate";
const sealDomain = "member-certificate-seal";
const tombstoneDomain = "tombstone";
/** The maximum size of a certificate or tombstone, in bytes of canonical JSON. The usual size is about 400. */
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

/** Signs a certificate that expires at `member.until` (epoch milliseconds), or never if that is absent. */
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

/**
 * Returns the public key that issued a certificate. The caller must already have verified the certificate. The result
 * is the successor key in `seal` if the certificate has a seal, and otherwise the cluster's first key.
 */
export function signerOf({ clusterKey, seal }: MemberCertificate): string {
  return seal?.key ?? clusterKey;
}

export function signTombstone(member: MemberFields, key: ClusterKey): Tombstone {
  const body = { ...signedFields(member, key), tombstone: true as const };
  return { ...body, signature: signWithClusterKey(key, tombstoneDomain, canonicalJson(body)) };
}

/** Optional checks that `verifyCertificate` makes in addition to the signature. */
export interface Expected {
  readonly cluster?: ClusterId;
  readonly peer?: PeerId;
  /**
   * The certificate must be unexpired at this time (epoch milliseconds). Used by nodes that have no journal to consult.
   */
  readonly at?: number;
}

/**
 * Returns the certificate, or undefined if its shape, size, key, cluster ID or signature is invalid. A certificate
 * proves who was admitted, but not who presents it: compare `peer` with the PeerId that the connection proved.
 */
export function verifyCertificate(value: unknown, expected: Expected = {}): MemberCertificate | undefined {
  const parsed = certificateSchema.safeParse(value);
  if (!parsed.success || !isSigned(parsed.data, certificateDomain, expected)) return undefined;
  // The cast is safe: the value came from JSON, so an optional field is either absent or defined.
  const certificate = parsed.data as MemberCertificate;
  return hasExpired(certificate, expected.at) || !isSealValid(certificate) ? undefined : certificate;
}

/** Returns false if no time is given, or if the certificate has no expiry time. */
export function hasExpired({ until }: Pick<MemberCertificate, "until">, at: number | undefined): boolean {
  return until !== undefined && at !== undefined && until <= at;
}

function isSealValid({ seal, signature: _, ...statement }: MemberCertificate): boolean {
  if (seal === undefined) return true;
  return verifyWithClusterKey(seal.key, sealDomain, canonicalJson(statement), seal.signature);
}

/**
 * Verifies a tombstone and returns it. Returns undefined if its shape, size, key, cluster ID or signature is invalid.
 */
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
    // The signed value is invalid, because one of its unknown fields is nested too deeply or cannot be serialised as
    // JSON.
    return false;
  }
}
