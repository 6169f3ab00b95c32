import { isDeferred, originOf } from "../../control/monitors/origin.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { KnowsMembers } from "./member-roles.ts";

/**
 * In an adopted or deferred cluster, the members that have not published support for such clusters. As the
 * leader, such an older member would bootstrap Ceph whenever the journal has no bootstrap, and the journal of
 * an adopted Ceph never has one.
 */
export function olderMembers({ journal, document, self }: KnowsMembers): PeerId[] {
  const entries = journal.entries();
  if (originOf(entries).adopted === undefined && !isDeferred(entries)) return [];
  const { nodes } = document.view();
  return [...journal.members().keys()].filter((peer) => peer !== self && !nodes[peer]?.knowsOrigin);
}
