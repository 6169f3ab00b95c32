import { entityOf } from "../../ceph/daemons/keyed-daemon.ts";
import type { KeyedMember } from "../../ceph/plan/key-renewal.ts";
import { type RollingType, rollingOrder } from "../../ceph/plan/rolling.ts";
import { placedDaemons } from "../../control/services/placed-daemons.ts";
import { type NfsIdentity, nfsUser } from "../../features/nfs/names.ts";
import { namedMembers, osdsOf } from "../member/cluster-report.ts";
import type { MemberContext } from "../member/member-context.ts";

/** A daemon of ours with a key, and where it is. */
export interface PlacedKey extends KeyedMember {
  readonly type: RollingType;
  readonly id: string;
  readonly host: string;
}

/** Every daemon of this product that has a key, running or not. */
export function placedKeys(cluster: MemberContext): PlacedKey[] {
  const members = namedMembers(cluster);
  const alive = new Set<string>(members.flatMap(({ handle, alive: isAlive }) => (isAlive ? [handle] : [])));
  const placed = placedDaemons(cluster.journal.entries()).flatMap(
    ({ type, handle, nfs, open }): PlacedKey[] => {
      if (type === "ingress" || (type === "nfs" && nfs === null)) return [];
      const entity = type === "nfs" ? `client.${nfsUser(nfs as NfsIdentity)}` : entityOf(type, handle);
      // One that is being placed gets its key from whoever places it.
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
    (a, b) => rollingOrder.indexOf(a.type) - rollingOrder.indexOf(b.type) || (a.host < b.host ? -1 : 1),
  );
}
