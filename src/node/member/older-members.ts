import { isDeferred, originOf } from "../../control/monitors/origin.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { KnowsMembers } from "./member-roles.ts";

/**
 * Members that have not said that they know adopted and deferred clusters, where that matters: with the lease, an older
 * release bootstraps Ceph whenever the journal has no bootstrap. That of an adopted Ceph never has one.
 */
export function olderMembers({ journal, document, self }: KnowsMembers): PeerId[] {
  const entries = journal.entries();
  if (originOf(entries).adopted === undefined && !isDeferred(entries)) return [];
  const { nodes } = document.view();
  return [...journal.members().keys()].filter((peer) => peer !== self && !nodes[peer]?.knowsOrigin);
}
