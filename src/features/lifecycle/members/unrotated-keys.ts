import { rekeyedFor } from "#control/monitors/rekey.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { ReadsDocument, ReadsJournal, WritesDocument } from "#node/member/member-roles.ts";

/** The document has one such setting for each revoked member, until the keys of all daemons have been replaced. */
export const unrotatedPrefix = "unrotated-keys.";

interface RevocationFacts {
  readonly document: { view(): { readonly settings: Readonly<Record<string, string>> } };
  readonly journal: { tombstones(): ReadonlyMap<PeerId, unknown> };
}

/** Records that the member with this handle knows the daemons' keys. With null, the record is deleted. */
export function recordUnrotated({ document }: WritesDocument, handle: string, peer: PeerId | null): void {
  const name = `${unrotatedPrefix}${handle}`;
  if ((document.view().settings[name] ?? null) !== peer) document.setSetting(name, peer);
}

/** The handles of revoked members that have been removed, and that still know a valid key of some daemon. */
export function unrotatedFor({ document, journal }: RevocationFacts): string[] {
  return Object.entries(document.view().settings).flatMap(([name, peer]) =>
    name.startsWith(unrotatedPrefix) && isPeerId(peer) && journal.tombstones().has(peer)
      ? [name.slice(unrotatedPrefix.length)]
      : [],
  );
}

const revocationIncomplete = defineCondition<string>({
  code: "REVOCATION_INCOMPLETE",
  severity: "warning",
  problem: (handle) =>
    say`The revoked {member|node} ${handle} still knows valid keys of {Ceph's daemons|the cluster's services}`,
  advice: say`Keep that machine off the network. If no key rotation is running, ${run("rotateKeys")}`,
});

export function revocationConditions(facts: RevocationFacts): Condition[] {
  return unrotatedFor(facts).map(revocationIncomplete.raise);
}

/**
 * Finds the revocations of early versions, which replaced only the keys of `client.admin` and `mon.`, and wrote no
 * record to the document. A rotation of all keys ends with a key replacement that names no removed member.
 */
export function unrecordedRevocations(member: ReadsDocument & ReadsJournal): Condition[] {
  const tombstones: ReadonlyMap<string, { readonly handle: string }> = member.journal.tombstones();
  const handles = [...rekeyedFor(member.journal.entries(), "done")].map(
    (peer) => tombstones.get(peer)?.handle,
  );
  const recorded = unrotatedFor(member);
  return handles
    .slice(handles.lastIndexOf(undefined) + 1)
    .flatMap((handle) =>
      handle === undefined || recorded.includes(handle) ? [] : revocationIncomplete.raise(handle),
    );
}
