import { type Condition, defineCondition } from "../../../health/condition.ts";
import { run, say } from "../../../health/text.ts";
import { isPeerId, type PeerId } from "../../../ids/ids.ts";
import type { WritesDocument } from "../../../node/member/member-roles.ts";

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
