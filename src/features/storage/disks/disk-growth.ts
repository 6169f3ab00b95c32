import type { CallOptions } from "../../../ceph/command/commands.ts";
import type { Change } from "../../../ceph/placement/changes.ts";
import { CrushTree } from "../../../ceph/placement/crush-tree.ts";
import { poolNamed } from "../../../ceph/placement/obstacles.ts";
import { readReported } from "../../../ceph/placement/read-reported.ts";
import { isCephsOwn } from "../../../ceph/plan/pool-profile.ts";
import { leavingOsds } from "../../../control/crush/crush-facts.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { defineJob } from "../../../node/define-job.ts";
import { unusedBytesOf } from "../capacity/unused-space.ts";
import { checkClassPlan, estimateClassChange } from "../pools/class-estimate.ts";
import type { StorageCluster } from "../pools/new-storage.ts";
import { type GrowthPlan, growDisksRequest } from "./contract.ts";

const callMs = 30_000;

type Reweight = Extract<Change, { kind: "reweight-osd" }>;

/**
 * What `disk grow` would do. It changes nothing. An OSD whose weight already matches its disk is left out, and no weight
 * is ever lowered. Throws NOT_FOUND, DISK_IN_USE or NOT_READY.
 */
export async function previewGrowth(
  cluster: StorageCluster,
  osds: readonly number[],
  call: CallOptions,
): Promise<{ readonly changes: readonly Reweight[]; readonly plan: GrowthPlan }> {
  const { placement } = cluster.deps.cephNode;
  const snapshot = await readReported(placement, call);
  const tree = new CrushTree(snapshot.crush);
  const { removals } = cluster.document.view();
  const changes = [...new Set(osds)].flatMap((osd): Reweight[] => {
    const facts = snapshot.osds.find(({ id }) => id === osd);
    if (facts === undefined) {
      throw new MicrocephError("NOT_FOUND", `there is no osd.${osd}`, {
        hint: "Run `microceph disk list` to see the OSDs.",
      });
    }
    if (Object.values(removals).some((removal) => removal.osd === osd)) {
      throw new MicrocephError("DISK_IN_USE", `osd.${osd} is being removed or replaced`, {
        hint: "Run `microceph jobs list` to see the progress.",
      });
    }
    if (!facts.up || facts.reweight === 0) {
      throw new MicrocephError("NOT_READY", `osd.${osd} is down or out, so its size is unknown`, {
        hint: "Run `microceph status` to see why.",
      });
    }
    if (unusedBytesOf(tree, facts) === 0) return [];
    return [{ kind: "reweight-osd", osd, weight: Math.floor((facts.sizeBytes / 2 ** 40) * 0x10000) }];
  });
  const estimate = await estimateClassChange(cluster, snapshot, changes, call);
  const removal: Change = { kind: "remove-osds", osds: leavingOsds(removals) };
  const before = await placement.predict(snapshot, [removal], call.signal);
  const after = await placement.predict(snapshot, [removal, ...changes], call.signal);
  const gains = snapshot.pools
    .filter(({ name, applications }) => !isCephsOwn(name, applications))
    .map(({ name }) => ({
      pool: name,
      bytes: Math.round(
        (poolNamed(after, name)?.writableBytes ?? 0) - (poolNamed(before, name)?.writableBytes ?? 0),
      ),
    }));
  return { changes, plan: { ...estimate, osds: changes.map(({ osd }) => osd), gains } };
}

/** The job of `disk grow`. After a crash, it plans again for the OSDs whose weights it has not raised yet. */
export const growDisksJob = defineJob({
  kind: "disk.grow",
  request: growDisksRequest,
  needs: "ceph",
  run: async ({ osds, consent }, { cluster, ceph, signal, report }) => {
    const call = { deadlineMs: callMs, signal };
    report(10, "estimating the data movement");
    const { changes, plan } = await previewGrowth(cluster, osds, call);
    checkClassPlan(plan, consent);
    for (const { osd, weight } of changes) {
      await ceph.run(["osd", "crush", "reweight", `osd.${osd}`, String(weight / 0x10000)], call);
    }
    cluster.cephView.refresh();
    return plan;
  },
});
