import { type KeyObject, sign, verify } from "node:crypto";
import { peerIdFromString } from "@libp2p/peer-id";
import type { PeerId } from "#ids/ids.ts";
import { privateKeyObject, publicKeyObject } from "#mesh/identity/cluster-key.ts";
import type { NodeIdentity } from "#mesh/identity/node-identity.ts";

/** Signs with the node's Ed25519 key. */
export function nodeSigner(identity: NodeIdentity): (bytes: Uint8Array) => Uint8Array {
  // libp2p stores the seed followed by the public key. PKCS #8 needs only the seed.
  const seed = Buffer.from(identity.privateKey.raw).subarray(0, 32);
  const key = privateKeyObject(seed.toString("base64"));
  return (bytes) => sign(null, bytes, key);
}

/** Checks signatures of any node: an Ed25519 PeerId holds the public key itself. */
export function nodeVerifier(): (peer: PeerId, bytes: Uint8Array, signature: Uint8Array) => boolean {
  const keys = new Map<PeerId, KeyObject>();
  return (peer, bytes, signature) => {
    let key = keys.get(peer);
    if (key === undefined) {
      const raw = publicKeyOf(peer);
      if (raw === undefined) return false;
      key = publicKeyObject(raw);
      keys.set(peer, key);
    }
    return verify(null, bytes, key, signature);
  };
}

/** The public key of an Ed25519 PeerId; undefined for any other text. */
function publicKeyOf(peer: PeerId): Uint8Array | undefined {
  try {
    const { type, publicKey } = peerIdFromString(peer);
    return type === "Ed25519" ? publicKey?.raw : undefined;
  } catch {
    return undefined;
  }
}
