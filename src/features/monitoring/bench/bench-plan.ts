import type { CephStatus, Pool } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

/** Beyond this number of members, each is measured only against its two neighbours in a ring. */
const maxFullMesh = 4;

/** The directed links to measure. */
export function linkPairs<Member>(members: readonly Member[]): [Member, Member][] {
  const isNeighbour = (a: number, b: number): boolean => [1, members.length - 1].includes(Math.abs(a - b));
  return members.flatMap((from, a) =>
    members.flatMap((to, b): [Member, Member][] =>
      a !== b && (members.length <= maxFullMesh || isNeighbour(a, b)) ? [[from, to]] : [],
    ),
  );
}

/** Null if the cluster has no pool. Throws NOT_FOUND. */
export function choosePool(
  pools: readonly Pick<Pool, "name" | "pgNum">[],
  requested: string | undefined,
): string | null {
  if (requested === undefined) {
    // Ceph's own pools start with a dot, and have few placement groups. More groups reach more OSDs.
    const rank = ({ name, pgNum }: Pick<Pool, "name" | "pgNum">): number =>
      name.startsWith(".") ? 0 : pgNum;
    return pools.toSorted((a, b) => rank(b) - rank(a))[0]?.name ?? null;
  }
  if (pools.some(({ name }) => name === requested)) return requested;
  throw new MicrocephError("NOT_FOUND", `there is no pool ${requested}; see: microceph pool list`);
}

/** Throws OSD_NEEDED if there is nothing to measure, or no free space for the measurement's own writes. */
export function checkBenchable({ osds, health }: Pick<CephStatus, "osds" | "health">): void {
  if (osds.up === 0)
    throw new MicrocephError("OSD_NEEDED", "no OSD is running, so there is nothing to measure");
  if (health.checks.some(({ code }) => /^(OSD|POOL)_(NEAR_?FULL|BACKFILLFULL|FULL)$/.test(code))) {
    throw new MicrocephError(
      "OSD_NEEDED",
      "a disk or a pool is nearly full, and the benchmark would write to it; see: microceph capacity",
    );
  }
}
