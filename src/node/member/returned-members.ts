import { revokePrefix } from "../../control/monitors/rekey.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { OsdRemoval } from "../../state/document/cluster-document.ts";
import { isAlive, osdHosts, osdsOf } from "./cluster-report.ts";
import { expelledBy } from "./expulsions.ts";
import { leavingNow, leavingOf } from "./member-labels.ts";
import type { KnowsMembers, WritesDocument } from "./member-roles.ts";

/**
 * Members that were declared dead and answer all the same. Who declared it agreed to lose what was lost, and not what is
 * there: their removal is called off.
 */
export function returnedMembers(runtime: KnowsMembers): PeerId[] {
  const leaving = leavingNow(runtime);
  return [...runtime.journal.members().keys()].filter(
    (peer) => leaving(peer) === "dead" && isAlive(runtime, peer) && !isCondemned(runtime, peer),
  );
}

/** One that was declared dead and whose keys are to be replaced may be in wrong hands: it goes, also when it answers. */
export function isCondemned(runtime: KnowsMembers, peer: PeerId): boolean {
  const { labels, settings } = runtime.document.view();
  if (expelledBy(runtime.journal.entries()).get(peer) === "dead") return true;
  const handle = runtime.journal.members().get(peer)?.handle;
  return leavingOf(labels[peer]?.leaving) === "dead" && settings[`${revokePrefix}${handle}`] === peer;
}

/** OSDs that are to go, by uuid; none of a member that has returned. */
export function requestedRemovals(runtime: KnowsMembers): Readonly<Record<string, OsdRemoval>> {
  const { removals } = runtime.document.view();
  const returned = returnedMembers(runtime);
  if (returned.length === 0) return removals;
  const hosts = osdHosts(runtime);
  const stays = (uuid: string): boolean => returned.some((peer) => hosts.get(uuid) === peer);
  return Object.fromEntries(Object.entries(removals).filter(([uuid]) => !stays(uuid)));
}

/** A member is to stay, with its disks; what has moved stays where it is, and what has left its disks comes back. */
export function cancelMemberRemoval(runtime: KnowsMembers & WritesDocument, peer: PeerId): void {
  const { document } = runtime;
  const { removals } = document.view();
  for (const { uuid } of osdsOf(runtime, peer)) {
    if (removals[uuid] !== undefined) document.setRemoval(uuid, null);
  }
  document.setLabels(peer, { leaving: null });
  runtime.wake("removal called off");
}
