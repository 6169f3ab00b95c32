import { z } from "zod";
import { type MemberCertificate, signerOf } from "./certificate.ts";
import { type KeyPair, signWithClusterKey, verifyWithClusterKey } from "./cluster-key.ts";

const domain = "cluster-key-succession";
/** Longest line in a message of the lobby; who was away for more replacements is a stranger. */
export const maxSuccession = 12;

/** One key that proved membership took the place of another: both public, with a signature by the former. */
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
 * The key that a verified certificate was made by, and those from which a line of signatures leads to it: who takes one
 * of them for the key in use has only been away while it was replaced. `steps`: the oldest first.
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
