import type { CallOptions } from "#ceph/command/commands.ts";
import { judgeChange, type ProposedChange, predictor } from "#ceph/placement/gate.ts";
import { percent } from "#ceph/placement/obstacles.ts";
import { fullWeights, joinOverfill } from "#ceph/placement/overfill.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { ourRoot } from "#ceph/plan/topology.ts";
import { leavingOsds } from "#control/crush/crush-facts.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { emptyEntry, emptyOsds, mayHold } from "#features/storage/capacity/holds/records.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { expectedRoles } from "#node/member/expected-roles.ts";
import { hungOsds } from "#node/member/facts/hung-osds.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import {
  additions,
  type HostCluster,
  type HostPlan,
  type JoiningDisk,
  placeChanges,
  placeHost,
  planHostPlace,
} from "../host-place.ts";
import { keepPoolsInPlace } from "./new-disk-class.ts";

export interface Joining {
  readonly disks: readonly (JoiningDisk & { readonly deviceClass: string })[];
  /** The OSD whose disk is replaced. The caller has predicted the effect of that. */
  readonly replaces: number | null;
  readonly dryRun: boolean;
}

export interface JoinPlan extends HostPlan {
  /** True if the new OSDs must get no data yet, because they are too small for their share. */
  readonly keepsEmpty?: boolean;
}

/** How long the OSDs and the manager may take to report their usage. */
const usageTimeoutMs = 15_000;

/**
 * Prepares the CRUSH map before new OSDs of this node start. A dry run changes nothing.
 * Idempotent. Throws ZONE_NEEDED.
 */
export async function prepareForDisks(
  cluster: HostCluster,
  { disks, replaces, dryRun }: Joining,
  call: CallOptions,
): Promise<JoinPlan> {
  const [ceph, host] = [commandsOf(cluster), cluster.handle];
  const { placement } = cluster.deps.cephNode;
  const { labels, removals } = cluster.document.view();
  const [pools, tree] = await Promise.all([ceph.pools(call), ceph.osdTree(call)]);
  const isUsed = !pools.every(({ name, applications }) => isCephsOwn(name, applications));
  const hasZones =
    labels[cluster.self]?.zone !== undefined ||
    tree.buckets.some(({ type }) => type !== "host" && type !== "root");
  const old = tree.osds.find(({ id }) => id === replaces);
  if ((!isUsed && !hasZones) || old?.host === host) return { location: null, warnings: [] };
  const areKnown = old !== undefined;

  const leaving = leavingOsds(removals);
  const classes = disks.map(({ deviceClass }) => deviceClass);
  const classWarnings = areKnown
    ? []
    : await keepPoolsInPlace(ceph, placement, { host, classes, leaving, dryRun }, call);
  const snapshot = await placement.read({ ...call, withoutUsage: true });
  const plan = await planHostPlace(
    cluster,
    snapshot,
    disks.map((disk) => ({ ...disk, deviceClass: old?.deviceClass ?? disk.deviceClass })),
    call,
  );
  if (plan.location !== null && !dryRun) await placeHost(ceph, host, plan.location, call);
  if (areKnown || !isUsed) return { ...plan, warnings: [...plan.warnings, ...classWarnings] };
  // A disk is never refused for what it does to existing pools: the next disk or the leader usually repairs that.
  const changes = [...placeChanges(host, plan), ...additions(host, disks)];
  const effects = await predictEffects(
    cluster,
    { given: [{ kind: "remove-osds", osds: leaving }], changes },
    call,
  ).catch((error: unknown) => {
    call.signal?.throwIfAborted();
    return { warnings: [`the effect on existing pools is unknown: ${messageOf(error)}`] };
  });
  return { ...plan, ...effects, warnings: [...plan.warnings, ...classWarnings, ...effects.warnings] };
}

async function predictEffects(
  cluster: HostCluster,
  change: ProposedChange,
  call: CallOptions,
): Promise<Omit<JoinPlan, "location">> {
  const { placement } = cluster.deps.cephNode;
  const snapshot = await readReported(placement, { ...call, deadlineMs: usageTimeoutMs });
  const predict = predictor(placement, snapshot, call.signal);
  // The leader starts to use these disks together with the disks that are already waiting.
  const empty = emptyOsds(cluster);
  const changes = [...change.changes, ...fullWeights(snapshot, empty)];
  const roles = expectedRoles(cluster, 0);
  const { after, obstacles, losses } = await judgeChange(snapshot, { ...change, changes, roles }, predict);
  const joining = after.osds.flatMap(({ id }) => (snapshot.osds.some((osd) => osd.id === id) ? [] : id));
  const atFirst = await predict([...(change.given ?? []), ...change.changes]);
  const alone = joinOverfill(snapshot, atFirst, joining, hungOsds(cluster));
  const overfill = alone && joinOverfill(snapshot, after, [...joining, ...empty], hungOsds(cluster));
  const keepsEmpty = alone !== null && (overfill === null || alone.canWait) && mayHold(cluster);
  const warning = (text: string): string => `with the new disks, ${text}; see \`microceph status\``;
  if (overfill === null) return { keepsEmpty, warnings: [...obstacles, ...losses].map(warning) };
  const effect = keepsEmpty
    ? "The new disks therefore store nothing until you add another disk to this node or delete data"
    : "Writes stop when that disk is full, so add another disk to this node now";
  const { fill, usedBytes } = overfill.receiver;
  return {
    keepsEmpty,
    warnings: [
      `a new disk is too small for the ${formatBytes(usedBytes)} that it must store, and would be ${percent(fill)} full. ${effect}`,
    ],
  };
}

/** Gives a new OSD the CRUSH weight zero before it starts. The leader raises the weight later. Idempotent. */
export async function keepEmpty(cluster: MemberContext, osd: number, call: CallOptions): Promise<void> {
  emptyEntry.put(cluster.document, true, String(osd));
  // Ceph uses the root only if the host has no bucket yet.
  await commandsOf(cluster).run(
    ["osd", "crush", "add", `osd.${osd}`, "0", `host=${cluster.handle}`, `root=${ourRoot}`],
    call,
  );
}
