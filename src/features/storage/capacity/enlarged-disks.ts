import { expansionObstacle, miscountedBytes, type StoreSize, unusableBytes } from "#ceph/plan/enlargement.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say, type Text, withCommand } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { SpaceView } from "./space.ts";
import { listed } from "./words.ts";

export interface Enlargement extends StoreSize {
  readonly osd: number;
  /** Why `disk grow` cannot expand the store; null if it can. */
  readonly obstacle: string | null;
}

/** An enlarged disk whose added space is not free. */
export interface EnlargedDisk extends Enlargement {
  readonly label: string;
  readonly unusable: number;
  /** The part of `unusable` that Ceph counts as used. */
  readonly miscounted: number;
}

export function publishedEnlargements(cluster: KnowsMembers): Enlargement[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster)
    .flatMap(({ id, alive }) => (alive ? (nodes[id] ?? []) : []))
    .flatMap(({ osds, cephVersion }) =>
      osds.flatMap(({ osd, enlarged }) =>
        enlarged ? { ...enlarged, osd, obstacle: expansionObstacle(enlarged, cephVersion) } : [],
      ),
    );
}

export function enlargedDisks(view: SpaceView, enlargements: readonly Enlargement[]): EnlargedDisk[] {
  return enlargements.flatMap((one) => {
    const usage = view.snapshot.osds.find(({ id }) => id === one.osd);
    const forecast = view.forecast.osds.find(({ id }) => id === one.osd);
    if (usage === undefined || forecast === undefined) return [];
    const unusable = unusableBytes(one, usage);
    return unusable === 0
      ? []
      : { ...one, label: view.label(forecast), unusable, miscounted: miscountedBytes(one, usage) };
  });
}

export function expansionAdvice(disks: readonly EnlargedDisk[]): Text {
  const osds = disks.filter(({ obstacle }) => obstacle === null).map(({ osd }) => osd);
  const [first] = disks;
  if (osds.length > 0 || !first?.obstacle) return say`to free the added space, ${run("growDisks", { osds })}`;
  return say`replace osd.${first.osd}${withCommand("replaceDisk", { osd: first.osd })}, because ${first.obstacle}`;
}

const diskEnlarged = defineCondition<readonly EnlargedDisk[]>({
  code: "DISK_ENLARGED",
  severity: "info",
  problem: (disks) => {
    const bytes = formatBytes(disks.reduce((sum, { unusable }) => sum + unusable, 0));
    const counting = disks.some(({ miscounted }) => miscounted > 0) ? ", and counts that space as used" : "";
    return say`the cluster cannot use the ${bytes} that were added to ${listed(disks.map(({ label }) => label))}${counting}`;
  },
  advice: expansionAdvice,
});

export function enlargementFindings(disks: readonly EnlargedDisk[]): Condition[] {
  return disks.length === 0 ? [] : [diskEnlarged.raise(disks)];
}
