import type { Shape } from "#api/contract/shape.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import type { CrushEdit } from "#ceph/placement/changes.ts";
import { applyCrushEdits } from "#ceph/placement/crush-source-edit.ts";
import { classOfRule } from "#ceph/placement/crush-tree.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { ruleName, ruleShape } from "#ceph/plan/rule-names.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { checkClassPlan, estimateClassChange } from "#features/storage/pools/class-estimate.ts";
import type { ClassPlan } from "#features/storage/pools/contract.ts";
import type { StorageCluster } from "#features/storage/pools/new-storage.ts";
import { toSee } from "#health/text.ts";
import { defineJob } from "#node/define-job.ts";
import { diskClassRequest, diskEndpoints } from "./contract.ts";

const callMs = 30_000;

type DiskClassRequest = Shape<typeof diskClassRequest>;

/**
 * If all disks of a class get a class that nothing uses yet, the class is renamed: the pools stay on their disks, and
 * no data moves. Throws NOT_FOUND.
 */
export function diskClassEdits(
  { crush }: PlacementSnapshot,
  osds: readonly number[],
  to: string,
): CrushEdit[] {
  const missing = osds.find((osd) => !crush.devices.some(({ id }) => id === osd));
  if (missing !== undefined) {
    throw new MicrocephError("NOT_FOUND", `there is no osd.${missing}`, {
      hint: toSee("the disks", "listDisks"),
    });
  }
  const changed = crush.devices.filter(({ id, deviceClass }) => osds.includes(id) && deviceClass !== to);
  if (changed.length === 0) return [];
  const from = changed[0]?.deviceClass ?? null;
  const isWholeClass = crush.devices.every(
    (device) => changed.includes(device) === (device.deviceClass === from),
  );
  const isNewClass =
    crush.buckets.every(({ classIds }) => !(to in classIds)) &&
    crush.devices.every(({ deviceClass }) => deviceClass !== to);
  const users = crush.rules.filter((rule) => from !== null && classOfRule(rule) === from);
  if (from === null || !isWholeClass || !isNewClass || users.length === 0) {
    return [{ kind: "set-osd-class", osds: changed.map(({ id }) => id), deviceClass: to }];
  }
  const renamed = users.flatMap(({ name }) => {
    const shape = ruleShape(name);
    return shape?.deviceClass === from ? [[name, ruleName({ ...shape, deviceClass: to })] as const] : [];
  });
  return [{ kind: "rename-class", from, to, rules: Object.fromEntries(renamed) }];
}

/** What `disk set-class` would do. It changes nothing. */
export async function previewDiskClass(
  cluster: StorageCluster,
  request: DiskClassRequest,
  call: CallOptions,
): Promise<{ readonly edits: readonly CrushEdit[]; readonly plan: ClassPlan }> {
  const snapshot = await readReported(cluster.deps.cephNode.placement, call);
  const edits = diskClassEdits(snapshot, request.osds, request.class);
  return { edits, plan: await estimateClassChange(cluster, snapshot, edits, call) };
}

/**
 * The job of `disk set-class`. It changes the CRUSH map once. With Ceph's own two commands, the disks would have no class
 * in between, and data would start to move.
 */
export const setDiskClassJob = defineJob({
  kind: "disk.class",
  request: diskClassRequest,
  result: diskEndpoints.setDiskClass.result,
  needs: "ceph",
  run: async (request, { cluster, ceph, signal, report }) => {
    const call = { deadlineMs: callMs, signal };
    report(10, "estimating the data movement");
    const { edits, plan } = await previewDiskClass(cluster, request, call);
    checkClassPlan(plan, request.consent);
    await applyCrushEdits(ceph, edits, call);
    return plan;
  },
});
