import { rekeyedFor } from "#control/monitors/rekey.ts";
import { lastDaemonDecisions } from "#control/services/placed-daemons.ts";
import type { KindRegistry } from "#control/services/registry.ts";
import type { PeerId } from "#ids/ids.ts";
import { expelledBy } from "#node/member/admission/expulsions.ts";
import type { Entry } from "#state/journal/types.ts";

interface Journal {
  entries(): readonly Entry[];
  tombstones(): ReadonlyMap<PeerId, { readonly handle: string }>;
}

/** The members that were removed with `--revoke`. The journal does not show which of them the snapshot still trusts. */
export function revokedMembers(journal: Journal): { readonly peer: PeerId; readonly handle: string }[] {
  const entries = journal.entries();
  const revoked = new Set([...expelledBy(entries).keys(), ...rekeyedFor(entries, "done")]);
  return [...journal.tombstones()].flatMap(([peer, { handle }]) =>
    revoked.has(peer) ? { peer, handle } : [],
  );
}

/** The Ceph users of the daemons that a member has run, including daemons that were removed before the member. */
export function formerDaemonUsers(
  entries: readonly Entry[],
  { daemons }: Pick<KindRegistry, "daemons">,
  handle: string,
): string[] {
  return lastDaemonDecisions(entries)
    .filter(({ body }) => body.handle === handle)
    .flatMap(({ body }) => daemons.find(({ type }) => type === body.type)?.cephx?.entity(body) ?? []);
}
