import { z } from "zod";
import { type MemberCertificate, signerOf } from "./certificate.ts";
import { type KeyPair, signWithClusterKey, verifyWithClusterKey } from "./cluster-key.ts";

const domain = "cluster-key-succession";
/**
 * The maximum number of replacements of the cluster's key that a lobby message lists. A member that has missed more
 * replacements than this while it was offline can no longer verify the current key.
 */
export const maxSuccession = 12;

/**
 * One replacement of the cluster's key. `key` is the new public key, and `signature` is the signature over `key` that
 * was made with the previous key (`before`).
 */
export const keyStepSchema = z.object({
  key: z.string().length(44),
  before: z.string().length(44),
  signature: z.string().length(88),
});
export type KeyStep = z.infer<typeof keyStepSchema>;

export function signKeyStep(before: KeyPair, key: string): KeyStep {
  return { key, before: before.publicKey, signature: signWithClusterKey(before, domain, key) };
}

/**
 * Returns the public key that issued a verified certificate, together with the cluster's earlier keys that lead to it.
 * `steps` lists the replacements of the cluster's key, oldest first. An earlier key is included only if it has signed
 * the key that replaced it.
 *
 * A member that was offline may not know the issuing key. If the newest key that the member knows is in the result, the
 * member has merely missed some replacements, and can trust the certificate.
 */
export function keyChainOf(certificate: MemberCertificate, steps: readonly KeyStep[]): ReadonlySet<string> {
  let last = signerOf(certificate);
  const chain = new Set([last]);
  for (const { key, before, signature } of steps.toReversed()) {
    if (key !== last || !verifyWithClusterKey(before, domain, key, signature)) break;
    chain.add(before);
    last = before;
  }
  return chain;
}
