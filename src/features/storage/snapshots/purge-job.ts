import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { type CephWork, defineJob, type Remembers } from "#node/define-job.ts";
import { type PurgePlan, purgePlan, snapshotEndpoints } from "./contract.ts";
import { checkForMassChange } from "./mass-changes/change-check.ts";
import { heldAmong, isSpared, resolveIncludingRemoved } from "./purge-plan.ts";
import { skipCurrentSlot } from "./scheduling/policies.ts";
import { sharesToCheck } from "./scheduling/stored-policies.ts";
import { storedTarget } from "./share-targets.ts";
import { snapshotStore } from "./store.ts";

/** After a longer interruption, the owner may have found space elsewhere, and may rely on the snapshots again. */
const confirmationLifetimeMs = 15 * 60_000;
const memorySchema = z.object({ aliveAt: z.number() });
const purgeRequest = purgePlan.extend({
  confirmedAt: z.number(),
  targets: z.array(z.object({ target: z.string(), shareId: z.string().optional() })).optional(),
});

/** Deletes the snapshots that the plan names, and no later ones. */
export const purgeJob = defineJob({
  kind: "snapshot.purge",
  request: purgeRequest,
  result: snapshotEndpoints.purgeSnapshots.result,
  memory: memorySchema,
  needs: "ceph",
  run: runPurge,
});

export async function runPurge(
  { confirmedAt, targets = [], ...plan }: Shape<typeof purgeRequest>,
  {
    cluster,
    memory,
    remember,
    report,
    signal,
  }: Pick<CephWork, "cluster" | "report" | "signal"> & Remembers<z.infer<typeof memorySchema>>,
): Promise<PurgePlan> {
  const aliveAt = memory?.aliveAt ?? confirmedAt;
  if (cluster.deps.now() - aliveAt > confirmationLifetimeMs) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      "the remaining snapshots were not deleted, because the purge was interrupted for more than 15 minutes",
      { hint: "If you still want to delete them, run the command again." },
    );
  }
  const removed: PurgePlan["removed"][number][] = [];
  const spared = [...plan.spared];
  for (const [index, { target: text, snapshots }] of plan.removed.entries()) {
    const record = targets.find(({ target }) => target === text) ?? { target: text };
    const source = await resolveIncludingRemoved(
      cluster,
      storedTarget(cluster.document.view().services, record),
      signal,
    );
    const store = snapshotStore(cluster.deps.cephNode, source);
    // An attack can fill the cluster before the next scheduled check has held anything.
    for (const id of sharesToCheck(cluster.document.view().services, source.target))
      await checkForMassChange(cluster, id, signal);
    // A new snapshot would at once hold the files that the owner deletes next.
    skipCurrentSlot(cluster, source.target);
    const kept: string[] = [];
    for (const [position, name] of snapshots.entries()) {
      remember({ aliveAt: cluster.deps.now() });
      const done = (index + position / snapshots.length) / plan.removed.length;
      report(Math.floor(100 * done), `deleting the snapshots of ${text}`);
      // A restore may have begun since the plan was made.
      if (isSpared(cluster, source.target, name)) kept.push(name);
      else {
        await store.remove(name, signal).catch((error: unknown) => {
          if (!isMicrocephError(error, "SNAPSHOT_IN_USE")) throw error;
          kept.push(name);
        });
      }
    }
    if (kept.length > 0) spared.push({ target: text, snapshots: kept });
    if (kept.length < snapshots.length)
      removed.push({ target: text, snapshots: snapshots.filter((name) => !kept.includes(name)) });
  }
  return { ...plan, removed, spared, ...heldAmong(cluster, spared) };
}
