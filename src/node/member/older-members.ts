import { isDeferred, originOf } from "../../control/monitors/origin.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { KnowsMembers } from "./member-roles.ts";

/**
 * The members whose version cannot handle a cluster that has adopted an existing Ceph, or that was created without
 * Ceph. The list is empty in any other cluster. If such a member became the leader, it would bootstrap a new Ceph,
 * because it would find no bootstrap in the journal. The journal of an adopted Ceph never contains a bootstrap.
 */
export function olderMembers({ journal, document, self }: KnowsMembers): PeerId[] {
  const entries = journal.entries();
  if (originOf(entries).adopted === undefined && !isDeferred(entries)) return [];
  const { nodes } = document.view();
  return [...journal.members().keys()].filter((peer) => peer !== self && !nodes[peer]?.knowsOrigin);
}
