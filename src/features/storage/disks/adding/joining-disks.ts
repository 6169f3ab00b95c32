import type { CallOptions } from "../../../../ceph/command/commands.ts";
import { judgeChange, predictor } from "../../../../ceph/placement/gate.ts";
import { isCephsOwn } from "../../../../ceph/plan/pool-profile.ts";
import { leavingOsds } from "../../../../control/crush/crush-facts.ts";
import { messageOf } from "../../../../errors/microceph-error.ts";
import { expectedRoles } from "../../../../node/member/expected-roles.ts";
import { commandsOf } from "../../../../node/runtime-of.ts";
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
  readonly disks: readonly Required<JoiningDisk>[];
  /** The OSD whose disk is replaced. The caller has predicted the effect of that. */
  readonly replaces: number | null;
  readonly dryRun: boolean;
}

/**
 * Prepares the CRUSH map before new OSDs of this node start. A dry run changes nothing.
 * Idempotent. Throws ZONE_NEEDED.
 */
export async function prepareForDisks(
  cluster: HostCluster,
  { disks, replaces, dryRun }: Joining,
  call: CallOptions,
): Promise<HostPlan> {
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
  const effects = await judgeChange(
    snapshot,
    {
      given: [{ kind: "remove-osds", osds: leaving }],
      changes: [...placeChanges(host, plan), ...additions(host, disks)],
      roles: expectedRoles(cluster, 0),
    },
    predictor(placement, snapshot, call.signal),
  ).then(
    ({ obstacles, losses }) =>
      [...obstacles, ...losses].map((text) => `with the new disks, ${text}; see \`microceph status\``),
    (error: unknown) => {
      call.signal?.throwIfAborted();
      return [`the effect on existing pools is unknown: ${messageOf(error)}`];
    },
  );
  return { ...plan, warnings: [...plan.warnings, ...classWarnings, ...effects] };
}
