import {
  certificateMs,
  type MemberCertificate,
  type MemberFields,
  signCertificate,
} from "../../mesh/identity/certificate.ts";
import type { ClusterKey } from "../../mesh/identity/cluster-key.ts";
import type { JournalCopy } from "../../state/journal/journal-copy.ts";

/** A voter's word for a member. `now`: milliseconds since the epoch. */
export function certificateFor(
  member: MemberFields,
  key: ClusterKey,
  { journal, now }: { readonly journal: Pick<JournalCopy, "isSealedBy">; readonly now: number },
): MemberCertificate {
  const isWitness = key.successor !== undefined && journal.isSealedBy(key.successor.publicKey);
  const claims = isWitness ? { sealsJournal: true as const } : {};
  return signCertificate({ ...member, until: now + certificateMs, ...claims }, key);
}

/** The key by which a node's own certificate vouches for the journal; null where it does not. */
export function witnessOf({ sealsJournal, seal }: MemberCertificate): string | null {
  return sealsJournal === true ? (seal?.key ?? null) : null;
}
