import type { CallOptions } from "#ceph/command/commands.ts";
import { applyChanges, type Change } from "#ceph/placement/changes.ts";
import { judgeChange, predictor } from "#ceph/placement/gate.ts";
import { poolNamed, summarize } from "#ceph/placement/obstacles.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { leavingOsds, poolDefault } from "#control/crush/crush-facts.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { overlappingPools } from "#features/storage/capacity/autoscaler.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { outlookOf } from "#node/outlook.ts";
import { commandsOf } from "#node/runtime-of.ts";
import type { ClassPlan } from "./contract.ts";
import { listedPools } from "./copy-conditions.ts";
import type { StorageCluster } from "./new-storage.ts";

/** What a change of the classes of pools or disks would move, and what speaks against it. It changes nothing. */
export async function estimateClassChange(
  cluster: StorageCluster,
  snapshot: PlacementSnapshot,
  changes: readonly Change[],
  call: CallOptions,
): Promise<ClassPlan> {
  const { placement } = cluster.deps.cephNode;
  const removal: Change = { kind: "remove-osds", osds: leavingOsds(cluster.document.view().removals) };
  const verdict = await judgeChange(
    snapshot,
    { given: [removal], changes },
    predictor(placement, snapshot, call.signal),
  );
  const { before, after, losses } = verdict;
  const moved = after.pools.filter(
    ({ name, mapping }) => JSON.stringify(mapping) !== JSON.stringify(poolNamed(before, name)?.mapping),
  );
  // An OSD with too many placement groups refuses further ones, and their I/O then blocks.
  const limit = await poolDefault(commandsOf(cluster), "mon_max_pg_per_osd", call);
  const crowded = after.osds.filter(
    ({ id, groups }) => groups > limit && groups > (before.osds.find((osd) => osd.id === id)?.groups ?? 0),
  );
  const obstacles = [
    ...verdict.obstacles,
    ...crowded.map(
      ({ id, groups }) => `osd.${id} would have ${groups} placement groups, but Ceph's limit is ${limit}`,
    ),
  ];
  const weakened = moved.filter(
    ({ name, tolerates }) => tolerates.hosts < (poolNamed(before, name)?.tolerates.hosts ?? 0),
  );
  const warnings = [
    ...(weakened.length > 0 && obstacles.length + losses.length === 0
      ? [`${listedPools(weakened.map(({ name }) => name))} would survive fewer host failures than now`]
      : []),
    ...(overlappingPools(applyChanges(snapshot, changes)).length > 0
      ? [
          "Ceph might stop adjusting placement groups while some pools have a device class and others have none. Give every pool a class: add the pools without one to this command, or use --default",
        ]
      : []),
  ];
  const movedBytes = moved.reduce((sum, pool) => sum + pool.movedBytes, 0);
  return {
    outlook: outlookOf({ ...after, movedBytes, pools: moved }, losses),
    warnings,
    refused: obstacles.length === 0 ? null : { code: "OSD_NEEDED", message: summarize(obstacles) },
  };
}

/** Throws OSD_NEEDED, or CONSENT_NEEDED if data would move or protection would be lost, and the operator has not agreed. */
export function checkClassPlan({ outlook, refused }: ClassPlan, consent: boolean): void {
  if (refused) throw new MicrocephError("OSD_NEEDED", refused.message);
  const bytes = outlook.moved_bytes;
  if (outlook.losses !== undefined && !consent) {
    throw new MicrocephError("CONSENT_NEEDED", summarize(outlook.losses), { data: { bytes } });
  }
  if (bytes === 0 || consent) return;
  throw new MicrocephError("CONSENT_NEEDED", `about ${formatBytes(bytes)} would move`, { data: { bytes } });
}
