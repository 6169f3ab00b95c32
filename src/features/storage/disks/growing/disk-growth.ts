import { z } from "zod";
import type { Change } from "#ceph/placement/changes.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { poolNamed } from "#ceph/placement/obstacles.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import type { OsdFacts } from "#ceph/placement/snapshot.ts";
import {
  expansionObstacle,
  leastAddedBytes,
  miscountedBytes,
  unusableBytes,
} from "#ceph/plan/enlargement.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { leavingOsds } from "#control/crush/crush-facts.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { checkSeries } from "#features/cluster/permits/series.ts";
import { rollingOf } from "#features/cluster/restarts/rolling-restart.ts";
import { unusedBytesOf } from "#features/storage/capacity/unused-space.ts";
import { checkClassPlan, estimateClassChange } from "#features/storage/pools/class-estimate.ts";
import { checkOverview, mayRun, say, toSee, worded } from "#health/text.ts";
import { defineJob, type MemberWork } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { diskEndpoints, type GrowthPlan, growDisksRequest } from "../contract.ts";
import { noSuchOsd } from "../osd-client.ts";
import { requestOsdSize } from "./osd-size.ts";

const callMs = 30_000;
/** How long the restarted OSDs have to report their new sizes and usage. */
const reportTimeoutMs = 120_000;

const expansionSchema = z.object({
  restarts: z.array(z.int()),
  /** Whether some data is unavailable during a restart, even in a whole cluster. */
  acceptsDowntime: z.boolean(),
  /** Whether added space counts as used, which can keep Ceph from recovering until the restart. */
  repairs: z.boolean(),
});

type Reweight = Extract<Change, { kind: "reweight-osd" }>;

interface Growth {
  readonly changes: readonly Reweight[];
  readonly expansion: z.infer<typeof expansionSchema>;
  readonly plan: GrowthPlan;
}

/**
 * The facts of an OSD after its store has been expanded; null if it needs no expansion. Throws NOT_READY,
 * DISK_NOT_EXPANDED.
 */
async function afterExpansion(
  cluster: MemberContext,
  facts: OsdFacts,
  warnings: string[],
  signal: AbortSignal,
): Promise<OsdFacts | null> {
  const name = `osd.${facts.id}`;
  const reply = await requestOsdSize(cluster, facts.id, signal).catch((error: unknown) => {
    if (facts.up || !isMicrocephError(error, "PEER_UNREACHABLE")) throw error;
    return null;
  });
  const isStuckEnlarged = reply?.stuck === true && Boolean(reply.size?.addedBytes);
  if ((!facts.up || facts.reweight === 0) && !isStuckEnlarged) {
    throw new MicrocephError("NOT_READY", `${name} is down or out, so its size is unknown`, {
      hint: say`${checkOverview} to see why`,
    });
  }
  if (reply === null)
    warnings.push(`if the disk of ${name} was enlarged, upgrade its host and repeat this command`);
  if (!reply?.size) return null;
  const { size, host } = reply;
  if (size.addedBytes === 0 && size.storeBytes - facts.sizeBytes >= leastAddedBytes) {
    throw new MicrocephError("NOT_READY", `${name} has not reported its new size yet`, {
      hint: say`{repeat the command|try again}. If you have enlarged the {OSD|disk}'s DB device, first ${worded(say`${mayRun("open", { words: ["disk", "restart", name] })} on ${host.name}`, say`restart the disk`)}`,
    });
  }
  if (unusableBytes(size, facts) === 0) return null;
  const obstacle = expansionObstacle(size, cluster.document.view().nodes[host.id]?.cephVersion ?? "");
  if (obstacle !== null)
    throw new MicrocephError("DISK_NOT_EXPANDED", `${name} cannot use the added space, because ${obstacle}`);
  const usedBytes = facts.usedBytes - miscountedBytes(size, facts);
  return { ...facts, up: true, sizeBytes: size.storeBytes + size.addedBytes, usedBytes };
}

/**
 * What `disk grow` would do. It changes nothing. An OSD whose store and weight already match its disk is left out, and
 * no weight is ever lowered. Throws NOT_FOUND, DISK_IN_USE, NOT_READY or DISK_NOT_EXPANDED.
 */
export async function previewGrowth(
  cluster: MemberContext,
  osds: readonly number[],
  call: { readonly deadlineMs: number; readonly signal: AbortSignal },
): Promise<Growth> {
  const { placement } = cluster.deps.cephNode;
  const current = await readReported(placement, call);
  const tree = new CrushTree(current.crush);
  const { removals } = cluster.document.view();
  const expanded = new Map<number, OsdFacts>();
  const changes: Reweight[] = [];
  const warnings: string[] = [];
  for (const osd of new Set(osds)) {
    const facts = current.osds.find(({ id }) => id === osd);
    if (facts === undefined) throw noSuchOsd(osd);
    if (Object.values(removals).some((removal) => removal.osd === osd)) {
      throw new MicrocephError("DISK_IN_USE", `osd.${osd} is being removed or replaced`, {
        hint: toSee("the progress", "showJobs"),
      });
    }
    const grown = (await afterExpansion(cluster, facts, warnings, call.signal)) ?? facts;
    if (grown !== facts) expanded.set(osd, grown);
    if (unusedBytesOf(tree, grown) > 0)
      changes.push({ kind: "reweight-osd", osd, weight: Math.floor((grown.sizeBytes / 2 ** 40) * 0x10000) });
  }
  const snapshot = { ...current, osds: current.osds.map((osd) => expanded.get(osd.id) ?? osd) };
  const restarts = [...expanded.keys()];
  const steps = restarts.map((osd) => ({ type: "osd", id: String(osd) }));
  const lasting = await checkSeries(cluster, steps, call);
  const pause = lasting?.about === "layout" ? `${lasting.text}. Clients wait until the OSD is back` : null;
  const repairs = current.osds.some(
    ({ id, usedBytes }) => (expanded.get(id)?.usedBytes ?? usedBytes) < usedBytes,
  );
  const estimate = await estimateClassChange(cluster, snapshot, changes, call);
  const removal: Change = { kind: "remove-osds", osds: leavingOsds(removals) };
  const before = await placement.predict(current, [removal], call.signal);
  const after = await placement.predict(snapshot, [removal, ...changes], call.signal);
  const gains = snapshot.pools
    .filter(({ name, applications }) => !isCephsOwn(name, applications))
    .map(({ name }) => ({
      pool: name,
      bytes: Math.round(
        (poolNamed(after, name)?.writableBytes ?? 0) - (poolNamed(before, name)?.writableBytes ?? 0),
      ),
    }));
  const plan = {
    ...estimate,
    warnings: [...estimate.warnings, ...warnings, ...(pause === null ? [] : [pause])],
    osds: [...new Set([...changes.map(({ osd }) => osd), ...restarts])],
    restarts,
    gains,
  };
  return { changes, plan, expansion: { restarts, acceptsDowntime: pause !== null, repairs } };
}

/** The job of `disk grow`. After a crash, it continues with the stores and weights that are still too small. */
export const growDisksJob = defineJob({
  kind: "disk.grow",
  request: growDisksRequest,
  result: diskEndpoints.growDisks.result,
  memory: expansionSchema,
  needs: "ceph",
  cancellable: true,
  run: async ({ osds, consent }, tools) => {
    const { cluster, ceph, signal, report } = tools;
    const call = { deadlineMs: callMs, signal };
    const checkedGrowth = async (): Promise<Growth> => {
      const growth = await previewGrowth(cluster, osds, call);
      checkClassPlan(growth.plan, consent);
      if (growth.expansion.acceptsDowntime && !consent)
        throw new MicrocephError("CONSENT_NEEDED", "some data would be unavailable while an OSD restarts");
      return growth;
    };
    report(10, "estimating the data movement");
    const expansion = tools.memory ?? (await checkedGrowth()).expansion;
    tools.remember(expansion);
    const { restarts, ...terms } = expansion;
    const rolling = rollingOf(tools, false, [], terms);
    for (const [index, osd] of restarts.entries())
      await expandOsd(tools, rolling, osd, 10 + Math.floor((80 * index) / restarts.length));
    report(90, "raising the weights");
    // Ceph reports the new size of a restarted OSD a little later.
    const { changes, plan } = await untilAnswered(checkedGrowth, {
      timeoutMs: restarts.length > 0 ? reportTimeoutMs : 0,
      temporaryCodes: ["NOT_READY", "OSD_NEEDED"],
      signal,
    });
    for (const { osd, weight } of changes) {
      await ceph.run(["osd", "crush", "reweight", `osd.${osd}`, String(weight / 0x10000)], call);
    }
    cluster.cephView.refresh();
    return { ...plan, osds: [...new Set([...plan.osds, ...restarts])], restarts };
  },
});

/** Restarts an OSD on an enlarged disk, which expands its store. Idempotent. Throws DISK_NOT_EXPANDED, UPGRADE_BLOCKED. */
async function expandOsd(
  { cluster, signal, report }: MemberWork,
  rolling: Pick<ReturnType<typeof rollingOf>, "restart">,
  osd: number,
  percent: number,
): Promise<void> {
  const before = await requestOsdSize(cluster, osd, signal);
  if (!before?.size?.addedBytes) return;
  const { host } = before;
  if (before.stuck) {
    // An OSD that starts full waits for the monitors to record that, which they refuse while its last run is still
    // marked up (OSD::_preboot). It serves nothing, although the maps say otherwise.
    report(percent, `restarting osd.${osd} on ${host.name}`);
    const call = { deadlineMs: Number.POSITIVE_INFINITY, signal };
    await runJobOn(cluster, host.id, requestFor("restartOsd", { osdid: osd }), call);
  } else await rolling.restart(percent, { type: "osd", id: String(osd), host: host.handle });
  if ((await requestOsdSize(cluster, osd, signal))?.size?.addedBytes === 0) return;
  throw new MicrocephError(
    "DISK_NOT_EXPANDED",
    `osd.${osd} has restarted, but its store was not expanded. The reason is in supervisors/osd.${osd}/log in the state directory of ${host.name}`,
    { data: { unit: `osd.${osd}` } },
  );
}
