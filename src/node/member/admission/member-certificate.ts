import {
  certificateLifetimeMs,
  type MemberCertificate,
  type MemberFields,
  signCertificate,
} from "#mesh/identity/certificate.ts";
import type { ClusterKey } from "#mesh/identity/cluster-key.ts";
import type { JournalCopy } from "#state/journal/journal-copy.ts";

/** Signs a membership certificate. `now` is in milliseconds since the epoch. */
export function certificateFor(
  member: MemberFields,
  key: ClusterKey,
  { journal, now }: { readonly journal: Pick<JournalCopy, "isSealedBy">; readonly now: number },
): MemberCertificate {
  const isWitness = key.successor !== undefined && journal.isSealedBy(key.successor.publicKey);
  const claims = isWitness ? { sealsJournal: true as const } : {};
  return signCertificate({ ...member, until: now + certificateLifetimeMs, ...claims }, key);
}

/**
 * The successor key that seals the journal's records, according to this certificate. Null if the certificate does not
 * state that the journal is sealed.
 */
export function trustedSealKeyOf({ sealsJournal, seal }: MemberCertificate): string | null {
  return sealsJournal === true ? (seal?.key ?? null) : null;
}
