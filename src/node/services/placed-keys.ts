import type { KeyedMember } from "#ceph/plan/key-renewal.ts";
import { coreOrder } from "#ceph/plan/rolling.ts";
import { placedDaemons } from "#control/services/placed-daemons.ts";
import { namedMembers, osdsOf } from "../member/cluster-report.ts";
import type { KnowsMembers, KnowsServices } from "../member/member-roles.ts";

/** A daemon of this cluster that has a Ceph key, and its host. */
export interface PlacedKey extends KeyedMember {
  readonly type: string;
  readonly id: string;
  readonly host: string;
}

/** Every daemon with a Ceph key that this cluster has placed, whether or not it is running. */
export function placedKeys(cluster: KnowsMembers & KnowsServices): PlacedKey[] {
  const { kinds } = cluster.deps.cephNode;
  const order = [...coreOrder, ...kinds.services.map(({ type }) => type)];
  const members = namedMembers(cluster);
  const alive = new Set<string>(members.flatMap(({ handle, alive: isAlive }) => (isAlive ? [handle] : [])));
  const placed = placedDaemons(cluster.journal.entries()).flatMap(
    ({ type, handle, body, open }): PlacedKey[] => {
      const entity = kinds.daemons.find((kind) => kind.type === type)?.cephx?.entity(body);
      if (!entity) return [];
      // A daemon that is still being deployed is marked as not `reachable`, because the deployment installs its key.
      return [{ entity, type, id: handle, host: handle, reachable: !open && alive.has(handle) }];
    },
  );
  const osds = members.flatMap(({ id, handle }) =>
    osdsOf(cluster, id).map(({ osd }): PlacedKey => {
      const name = { entity: `osd.${osd}`, type: "osd", id: String(osd) } as const;
      return { ...name, host: handle, reachable: alive.has(handle) };
    }),
  );
  return [...placed, ...osds].sort(
    (a, b) => order.indexOf(a.type) - order.indexOf(b.type) || (a.host < b.host ? -1 : 1),
  );
}
