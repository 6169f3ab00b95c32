import type { Condition } from "../../../api/contract/health.ts";
import { isPeerId, type PeerId } from "../../../ids/ids.ts";
import type { WritesDocument } from "../../../node/member/member-roles.ts";
import { warning } from "../../monitoring/status/condition.ts";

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

export function revocationConditions(facts: RevocationFacts): Condition[] {
  return unrotatedFor(facts).map((handle) =>
    warning(
      "REVOCATION_INCOMPLETE",
      `The revoked member ${handle} still knows valid keys of Ceph's daemons. Keep that machine off the network. If no key rotation is running, run: microceph cluster rotate-keys`,
    ),
  );
}
