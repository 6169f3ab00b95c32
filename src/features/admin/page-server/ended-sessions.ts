import { kinds, rekeyBody } from "#control/decisions.ts";
import { sessionMs } from "#features/admin/accounts/account-sessions.ts";
import type { PeerId } from "#ids/ids.ts";
import { expelKind } from "#node/member/admission/expulsions.ts";
import type { NodeContext } from "#node/node-context.ts";
import type { Entry } from "#state/journal/types.ts";

/** The document has one setting for each session that was logged out. Its value is the time when the session expires. */
export const logoutPrefix = "ui.logout.";

/** Ends a session on every member, and forgets the sessions that have expired by themselves. */
export function endSession(node: NodeContext, id: string, until: number): void {
  const { cluster, store } = node;
  const isExpired = (value: unknown): boolean => Number(value) <= node.now();
  if (cluster === null) {
    // A node without a cluster has no document.
    for (const [key, value] of store.list(logoutPrefix)) if (isExpired(value)) store.delete(key);
    store.put(logoutPrefix + id, until);
    return;
  }
  const expired = Object.entries(cluster.document.view().settings).flatMap(([name, value]) =>
    name.startsWith(logoutPrefix) && isExpired(value) ? [[name, null] as const] : [],
  );
  cluster.document.setSettings({ ...Object.fromEntries(expired), [logoutPrefix + id]: String(until) });
}

export function hasEnded({ cluster, store }: NodeContext, id: string): boolean {
  return (cluster?.document.view().settings[logoutPrefix + id] ?? store.get(logoutPrefix + id)) !== undefined;
}

type JournalEntry = Pick<Entry, "kind" | "state" | "body" | "openedAt">;

interface RevocationHistory {
  readonly cluster: {
    readonly journal: { entries(): readonly JournalEntry[]; tombstones(): ReadonlyMap<PeerId, unknown> };
  } | null;
  now(): number;
}

/** When a member was last removed with `--revoke`; 0 if none was. That member could have signed in through any other. */
export function lastRevocation(node: RevocationHistory): number {
  const journal = node.cluster?.journal;
  // A member that revokes itself is not expelled. Its revocation shows only in the replacement of the keys.
  const isRevocation = ({ kind, body }: JournalEntry): boolean =>
    kind === expelKind ||
    (kind === kinds.rekey && journal?.tombstones().has(rekeyBody.parse(body).peer) === true);
  const times = (journal?.entries() ?? [])
    .filter((entry) => entry.state !== "abandoned" && isRevocation(entry))
    .map(({ openedAt }) => Date.parse(openedAt));
  // A leader whose clock was far ahead must not lock everybody out until that date.
  return Math.max(0, ...times.filter((time) => time < node.now() + sessionMs));
}
