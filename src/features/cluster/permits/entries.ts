// A permit is a journal entry. It is opened when its holder begins to wait, handed when it is granted, done when its
// holder releases it, and abandoned when the owner revokes it.
import { isDeepStrictEqual } from "node:util";
import { ofKinds } from "#ids/derived.ts";
import type { PeerId } from "#ids/ids.ts";
import type { ReadsJournal } from "#node/member/member-roles.ts";
import { type Entry, permitKind } from "#state/journal/types.ts";
import { type PermitBody, permitBody } from "./contract.ts";

export interface RecordedPermit extends PermitBody {
  readonly entry: Entry;
}

/** The permits whose entries pass a test, oldest first. */
export function recordedPermits(
  { journal }: ReadsJournal,
  test: (entry: Entry) => boolean,
): RecordedPermit[] {
  return ofKinds(journal.entries(), permitKind)
    .filter(test)
    .map((entry) => ({ ...permitBody.parse(entry.body), entry }));
}

/** The permits that are held or awaited, oldest first. */
export function openPermits(cluster: ReadsJournal): RecordedPermit[] {
  return recordedPermits(cluster, ({ state }) => state === "open").filter((one) => !isOrphan(cluster, one));
}

/** Whether a permit's decision has ended, or its member or host was removed. Such a permit no longer counts. */
export function isOrphan({ journal }: ReadsJournal, { holder, member, scope }: PermitBody): boolean {
  const isRemoved = (peer: string): boolean => !journal.members().has(peer as PeerId);
  if ("peer" in scope && isRemoved(scope.peer)) return true;
  if (member !== null) return isRemoved(member);
  return !journal.entries().some(({ id, state }) => id === holder && state === "open");
}

/** The open entries of one permit. There can be several if a request was sent again after a timeout. */
export function entriesOf(cluster: ReadsJournal, { holder, scope }: PermitBody): Entry[] {
  return openPermits(cluster)
    .filter((one) => one.holder === holder && isDeepStrictEqual(one.scope, scope))
    .map(({ entry }) => entry);
}

/** How many permits have ever been granted to other holders. */
export function grantsToOthers(cluster: ReadsJournal, holder: string): number {
  return recordedPermits(cluster, ({ handed }) => handed).filter((one) => one.holder !== holder).length;
}

export function isRevoked(cluster: ReadsJournal, holder: string): boolean {
  return recordedPermits(cluster, ({ state }) => state === "abandoned").some((one) => one.holder === holder);
}
