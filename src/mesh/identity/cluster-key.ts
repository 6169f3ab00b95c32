import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash,
  type KeyObject,
  sign,
  verify,
} from "node:crypto";
import { type ClusterId, clusterId } from "#ids/ids.ts";

/** An Ed25519 key: `publicKey` is 32 raw bytes, `privateKey` the 32-byte seed (RFC 8032), both base64. */
export interface KeyPair {
  readonly publicKey: string;
  readonly privateKey: string;
}

/**
 * The key that is generated when a cluster is created. It determines the cluster's permanent ID, and signs the journal.
 */
export interface ClusterKey extends KeyPair {
  readonly id: ClusterId;
  /**
   * The newest successor key. The cluster generates a successor key after removing a member that knew the current key.
   * The successor key adds a second signature (the seal) to certificates and journal records.
   */
  readonly successor?: KeyPair;
}

// The fixed DER prefixes of a raw Ed25519 key in PKCS #8 and SPKI (RFC 8410).
const pkcs8Prefix = Buffer.from("302e020100300506032b657004220420", "hex");
const spkiPrefix = Buffer.from("302a300506032b6570032100", "hex");
const domainPattern = /^[a-z][a-z0-9.-]{0,63}$/;

export function generateKeyPair(): KeyPair {
  const { publicKey, privateKey } = generateClusterKey();
  return { publicKey, privateKey };
}

export function generateClusterKey(): ClusterKey {
  const { privateKey, publicKey } = generateKeyPairSync("ed25519");
  const seed = privateKey.export({ format: "der", type: "pkcs8" }).subarray(pkcs8Prefix.length);
  const raw = rawPublicKey(publicKey);
  return { id: clusterIdOf(raw), publicKey: raw, privateKey: seed.toString("base64") };
}

/** Derives an Ed25519 key pair from a 32-byte seed. */
export function keyPairFrom(seed: Uint8Array): KeyPair {
  const privateKey = Buffer.from(seed).toString("base64");
  return { publicKey: rawPublicKey(createPublicKey(privateKeyObject(privateKey))), privateKey };
}

/** Whether the private key belongs to the public key. False for a malformed key. */
export function isKeyPair({ publicKey, privateKey }: KeyPair): boolean {
  const seed = rawBytes(privateKey, 32);
  return seed !== undefined && keyPairFrom(seed).publicKey === publicKey;
}

/**
 * The cluster ID: the first 16 bytes of the raw public key's SHA-256, in lower-case hex. Throws if the key is
 * malformed.
 */
export function clusterIdOf(publicKey: string): ClusterId {
  const raw = rawBytes(publicKey, 32);
  if (raw === undefined) throw new TypeError("not a base64 Ed25519 public key");
  return clusterId(hash("sha256", raw).slice(0, 32));
}

/**
 * Signs data with the cluster's key. The domain (such as `journal-record` or `member-certificate`) is signed too, so
 * that a signature made for one purpose is invalid for any other.
 * @returns the 64-byte signature in base64
 */
export function signWithClusterKey(
  key: Pick<ClusterKey, "privateKey">,
  domain: string,
  data: string | Uint8Array,
): string {
  return sign(null, signedBytes(domain, data), privateKeyObject(key.privateKey)).toString("base64");
}

/** Whether `signature` was made over exactly this domain and data. False for malformed keys and signatures. */
export function verifyWithClusterKey(
  publicKey: string,
  domain: string,
  data: string | Uint8Array,
  signature: string,
): boolean {
  const key = rawBytes(publicKey, 32);
  const proof = rawBytes(signature, 64);
  if (key === undefined || proof === undefined) return false;
  return verify(null, signedBytes(domain, data), publicKeyObject(key), proof);
}

/** Decodes base64 of exactly `length` bytes. Returns undefined for any non-canonical encoding of the same bytes. */
function rawBytes(text: string, length: number): Buffer | undefined {
  const raw = Buffer.from(text, "base64");
  return raw.length === length && raw.toString("base64") === text ? raw : undefined;
}

function signedBytes(domain: string, data: string | Uint8Array): Buffer {
  if (!domainPattern.test(domain)) throw new TypeError(`not a signature domain: ${domain}`);
  // A domain contains no NUL, so the boundary between the domain and the data is unambiguous.
  return Buffer.concat([Buffer.from(`microceph\0${domain}\0`), Buffer.from(data)]);
}

function rawPublicKey(key: KeyObject): string {
  return key.export({ format: "der", type: "spki" }).subarray(spkiPrefix.length).toString("base64");
}

export function privateKeyObject(seed: string): KeyObject {
  const raw = rawBytes(seed, 32);
  if (raw === undefined) throw new TypeError("not a base64 Ed25519 private key");
  return createPrivateKey({ key: Buffer.concat([pkcs8Prefix, raw]), format: "der", type: "pkcs8" });
}

export function publicKeyObject(raw: Uint8Array): KeyObject {
  return createPublicKey({ key: Buffer.concat([spkiPrefix, raw]), format: "der", type: "spki" });
}
