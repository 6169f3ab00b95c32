import { hash } from "node:crypto";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import { keyPairFrom, signWithClusterKey, verifyWithClusterKey } from "./cluster-key.ts";

const domain = "join-token";

/**
 * The parties that a proof of a join token is bound to. The proof is valid only if this joining node presents it to
 * this member of this cluster.
 */
export interface TokenProofScope {
  readonly cluster: ClusterId;
  readonly joiner: PeerId;
  readonly member: PeerId;
}

/**
 * Derives an Ed25519 key pair from a join token's secret. A joining node proves that it has the token by signing with
 * the private key. The cluster's document holds only the public key, with which members can verify such a signature but
 * cannot forge one. A shared key, as for an HMAC, would be unsafe: anyone who ever had a copy of the document could
 * then join with an unused token.
 */
function keyOf(secret: string): ReturnType<typeof keyPairFrom> {
  return keyPairFrom(hash("sha256", `microceph\0join-token-key\0${secret}`, "buffer"));
}

/** The SHA-256 of a token's secret in hex. Members store this hash instead of the secret. */
export function hashOfToken(secret: string): string {
  return hash("sha256", secret);
}

/** The ID under which members store a token. */
export function tokenIdOf(secret: string): string {
  return hashOfToken(secret).slice(0, 16);
}

/** The raw public key, in base64, that verifies proofs made with this secret. */
export function tokenPublicKey(secret: string): string {
  return keyOf(secret).publicKey;
}

/** Returns a signature in base64 that proves possession of the token without revealing the secret. */
export function proveToken(secret: string, scope: TokenProofScope): string {
  return signWithClusterKey(keyOf(secret), domain, textOf(scope));
}

export function isTokenProved(publicKey: string, proof: string, scope: TokenProofScope): boolean {
  return verifyWithClusterKey(publicKey, domain, textOf(scope), proof);
}

function textOf({ cluster, joiner, member }: TokenProofScope): string {
  return `${cluster}\0${joiner}\0${member}`;
}
