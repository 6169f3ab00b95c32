import { revokePrefix } from "#control/monitors/rekey.ts";
import type { PeerId } from "#ids/ids.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import { isAlive, osdHosts, osdsOf } from "../cluster-report.ts";
import { leavingNow, leavingOf } from "../member-labels.ts";
import type { KnowsMembers, WritesDocument } from "../member-roles.ts";
import { expelledBy } from "./expulsions.ts";

/**
 * The members that an operator has declared dead, but that are online again. Their removal is cancelled: the operator
 * agreed to give up their data only on the assumption that the data was lost.
 */
export function returnedMembers(runtime: KnowsMembers): PeerId[] {
  const leaving = leavingNow(runtime);
  return [...runtime.journal.members().keys()].filter(
    (peer) => leaving(peer) === "dead" && isAlive(runtime, peer) && !isCondemned(runtime, peer),
  );
}

/**
 * Whether a member was declared dead with `--revoke`. Such a machine may be in the wrong hands, so it is
 * removed even if it is online.
 */
export function isCondemned(runtime: KnowsMembers, peer: PeerId): boolean {
  const { labels, settings } = runtime.document.view();
  if (expelledBy(runtime.journal.entries()).get(peer) === "dead") return true;
  const handle = runtime.journal.members().get(peer)?.handle;
  return leavingOf(labels[peer]?.leaving) === "dead" && settings[`${revokePrefix}${handle}`] === peer;
}

/** The requested OSD removals, by UUID, except for the OSDs of members that were declared dead and have returned. */
export function requestedRemovals(runtime: KnowsMembers): Readonly<Record<string, OsdRemoval>> {
  const { removals } = runtime.document.view();
  const returned = returnedMembers(runtime);
  if (returned.length === 0) return removals;
  const hosts = osdHosts(runtime);
  const stays = (uuid: string): boolean => returned.some((peer) => hosts.get(uuid) === peer);
  return Object.fromEntries(Object.entries(removals).filter(([uuid]) => !stays(uuid)));
}

/**
 * Cancels the removal of a member and of its OSDs. Roles that have already moved stay where they are, and
 * drained data moves back.
 */
export function cancelMemberRemoval(runtime: KnowsMembers & WritesDocument, peer: PeerId): void {
  const { document } = runtime;
  const { removals } = document.view();
  for (const { uuid } of osdsOf(runtime, peer)) {
    if (removals[uuid] !== undefined) document.setRemoval(uuid, null);
  }
  document.setLabels(peer, { leaving: null });
  runtime.wake("removal called off");
}
