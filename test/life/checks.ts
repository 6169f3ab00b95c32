// What must hold after every step of a life, and what must hold once all faults have ended.
import type { Survival } from "#features/storage/capacity/contract.ts";
import { clientPools, type Observation, observe, outageWithout, type SeenPool } from "./observation.ts";
import type { Owner } from "./owner.ts";
import { Violation } from "./world.ts";

/** All ways to choose `count` of the items. */
function subsets<T>(items: readonly T[], count: number): T[][] {
  if (count <= 0) return [[]];
  return items.flatMap((item, index) =>
    subsets(items.slice(index + 1), count - 1).map((rest) => [item, ...rest]),
  );
}

/** The machines of each zone that the owner has set. */
function racksOf({ zones }: Owner): string[][] {
  return [...Map.groupBy(zones.keys(), (host) => zones.get(host)).values()];
}

/** Every failure that `status` claims to survive is tried against Ceph's maps. */
export async function checkClaims(owner: Owner, seen: Observation): Promise<void> {
  if (clientPools(seen).length === 0) return;
  const { survives } = await owner.read<{ survives: Survival & { racks?: number | null } }>("capacity");
  const claims = (count: number | null | undefined): number => Math.min(count ?? 0, 2);
  const failures = [
    ...subsets(owner.hosts, claims(survives.hosts)).map((hosts) => ({ hosts, osds: [] })),
    ...subsets(racksOf(owner), claims(survives.racks)).map((racks) => ({ hosts: racks.flat(), osds: [] })),
    ...subsets(seen.osds, Math.min(claims(survives.disks), 1)).map((osds) => ({
      hosts: [],
      osds: osds.map(({ id }) => id),
    })),
  ].filter(({ hosts, osds }) => hosts.length + osds.length > 0);
  for (const { hosts, osds } of failures) {
    const outage = outageWithout(seen, hosts, osds);
    if (outage === null) continue;
    const failed = [...hosts, ...osds.map((id) => `osd.${id}`)].join(" and ");
    throw new Violation("status claims too much", `"${survives.text}", but without ${failed}, ${outage}`);
  }
}

/** Why a pool is not stored as its rule promises; null if it is. */
function shortfallOf(owner: Owner, seen: Observation, pool: SeenPool): string | null {
  const short = pool.groups.filter(({ up }) => up.length < pool.size).length;
  if (short > 0) return `${short} of the ${pool.groups.length} groups of pool ${pool.name} have too few OSDs`;
  const placeOf = (id: number): string => {
    const host = seen.osds.find((osd) => osd.id === id)?.host ?? "";
    return pool.domain === "rack" ? (owner.zones.get(host) ?? "no zone") : host;
  };
  const isCrowded = ({ up }: SeenPool["groups"][number]): boolean =>
    [...Map.groupBy(up, placeOf).values()].some(({ length }) => length > pool.perDomain);
  if (pool.domain === "osd" || !pool.groups.some(isCrowded)) return null;
  return `pool ${pool.name} has too many replicas in one ${pool.domain}`;
}

export function shortfalls(owner: Owner, seen: Observation): string[] {
  return clientPools(seen).flatMap((pool) => shortfallOf(owner, seen, pool) ?? []);
}

/** A shortfall that the owner has not accepted must be reported for as long as it lasts. */
export async function checkShortfallIsReported(owner: Owner, seen: Observation): Promise<void> {
  if (shortfalls(owner, seen).length === 0 || owner.acceptsFewerCopies) return;
  if ((await owner.world.reported(owner.console)).some(({ severity }) => severity !== "info")) return;
  // Ceph may have marked a broken OSD out since the observation, which ends the shortfall and its report together.
  const [lasting] = shortfalls(owner, await observe(owner.world));
  if (lasting !== undefined) throw new Violation("a shortfall is not reported", lasting);
}

export type Roles = Pick<Observation, "monitors" | "managers" | "metadataServers">;

/** Ceph lists only the managers and metadata servers that run, but a host that is off starts its daemons again. */
export function rolesAfter({ off }: Owner, before: Roles, seen: Observation): Roles {
  const hostsOf = (key: keyof Roles): string[] => [
    ...seen[key],
    ...before[key].filter((host) => off.has(host)),
  ];
  return {
    monitors: seen.monitors,
    managers: hostsOf("managers"),
    metadataServers: hostsOf("metadataServers"),
  };
}

/** A host in maintenance gets a role only if no other host could take it. */
export function checkMaintenanceIsAvoided(owner: Owner, before: Roles, after: Roles): void {
  const roles = { mon: "monitors", mgr: "managers", mds: "metadataServers" } as const;
  for (const [daemon, key] of Object.entries(roles)) {
    const chosen = after[key].find(
      (host) =>
        owner.inMaintenance.has(host) && !before[key].includes(host) && !owner.pins.has(`${daemon} ${host}`),
    );
    const other = owner.running.find(
      (host) =>
        !after[key].includes(host) &&
        !before[key].includes(host) &&
        !owner.inMaintenance.has(host) &&
        !owner.pins.has(`${daemon} ${host}`) &&
        (owner.voters?.includes(host) ?? true),
    );
    if (chosen === undefined || other === undefined) continue;
    throw new Violation("maintenance is ignored", `${chosen} got a ${daemon} although ${other} was free`);
  }
}

/** Once all faults have ended and all repairs are accepted, nothing may be missing. */
export function checkWhole(owner: Owner, seen: Observation): void {
  const hasEnoughDisks = ({ size }: SeenPool): boolean => seen.osds.length >= size;
  const [shortfall] = shortfalls(owner, { ...seen, pools: seen.pools.filter(hasEnoughDisks) });
  if (shortfall !== undefined && !owner.acceptsFewerCopies)
    throw new Violation("replicas are missing", shortfall);
  const able = owner.hosts.filter((host) => owner.pins.get(`mds ${host}`) !== false).length;
  const { metadataServers, fileSystems, managers } = seen;
  const needed = owner.acceptsOfflineFileSystem ? 0 : fileSystems;
  if (metadataServers.length < Math.max(needed, Math.min(fileSystems + 1, able))) {
    const counts = `${metadataServers.length} for ${fileSystems} file systems, on ${able} possible hosts`;
    throw new Violation("metadata servers are missing", counts);
  }
  if (managers.length === 0) throw new Violation("managers are missing", "no manager is running");
}

/** The kinds of failure that the cluster survives, whichever host or rack fails. */
export function protectionOf(owner: Owner, seen: Observation): string[] {
  const survives = (groups: readonly string[][]): boolean =>
    groups.length > 1 &&
    groups.every(
      (hosts) => outageWithout(seen, hosts) === null && seen.managers.some((host) => !hosts.includes(host)),
    );
  const hasZones = seen.osds.every(({ host }) => owner.zones.has(host));
  return [
    ...(survives(owner.hosts.map((host) => [host])) ? ["a host"] : []),
    ...(hasZones && racksOf(owner).length > 2 && survives(racksOf(owner)) ? ["a rack"] : []),
  ];
}
