import { settingsOwner } from "#control/services/own-settings.ts";
import type { PlacementSpec, ServiceKind } from "#control/services/service-kind.ts";
import type { PeerId } from "#ids/ids.ts";
import type { KnowsMembers } from "../member/member-roles.ts";
import { placedOn } from "./placed-report.ts";

/** The members that keep a daemon under a placement: its targets, and the members that the cluster has chosen. */
export function hostsUnder(
  cluster: KnowsMembers,
  kind: ServiceKind,
  { targets, count }: PlacementSpec,
): PeerId[] {
  if (count <= targets.length) return [...targets];
  const deployed = placedOn(cluster, kind).flatMap(([{ id }, one]) => (one === undefined ? [] : id));
  return [...new Set([...targets, ...deployed])];
}

/**
 * One of the spec's records of own settings, keyed by the members that use them now. The settings of members without a
 * daemon are left out.
 */
export function byCurrentHost<Spec extends PlacementSpec, Value>(
  cluster: KnowsMembers,
  kind: ServiceKind<Spec>,
  spec: Spec,
  settings: Readonly<Record<string, Value>> = {},
): Record<string, Value> {
  if (Object.keys(settings).length === 0) return {};
  const bodies = new Map(placedOn(cluster, kind).map(([{ id }, one]) => [id, one?.body]));
  return Object.fromEntries(
    hostsUnder(cluster, kind, spec).flatMap((peer) => {
      const value = settings[settingsOwner(kind, spec, peer, bodies.get(peer))];
      return value === undefined ? [] : [[peer, value]];
    }),
  );
}
