import { z } from "zod";
import { type MemberCertificate, signerOf } from "./certificate.ts";
import { type KeyPair, signWithClusterKey, verifyWithClusterKey } from "./cluster-key.ts";

const domain = "cluster-key-succession";
/**
 * The maximum number of key replacements in a lobby message. A member that was offline for more replacements than this
 * can no longer verify the current key.
 */
export const maxSuccession = 12;

/** One replacement of the key that proves membership: the new public key, signed with the previous key (`before`). */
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
 * The key that issued a verified certificate, and every earlier key from which a chain of signatures leads to it. A
 * member that considers one of these keys current has merely missed its replacement. `steps` is ordered oldest first.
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
