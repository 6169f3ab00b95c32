import { isDeferred, originOf } from "#control/monitors/origin.ts";
import type { PeerId } from "#ids/ids.ts";
import type { KnowsMembers } from "../member-roles.ts";

/**
 * The members whose version of microcephd is too old to lead this cluster. This concerns only a cluster that has
 * adopted an existing Ceph or was created without Ceph, and the list is empty in any other cluster. The journal of such
 * a cluster contains no decision that bootstraps Ceph. An old version would conclude, as the leader, that it must
 * bootstrap a new Ceph.
 */
export function olderMembers({ journal, document, self }: KnowsMembers): PeerId[] {
  const entries = journal.entries();
  if (originOf(entries).adopted === undefined && !isDeferred(entries)) return [];
  const { nodes } = document.view();
  return [...journal.members().keys()].filter((peer) => peer !== self && !nodes[peer]?.knowsOrigin);
}
