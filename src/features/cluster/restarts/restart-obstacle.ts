import type { CallOptions } from "../../../ceph/command/commands.ts";
import type { PoolForecast } from "../../../ceph/placement/forecast.ts";
import { summarize } from "../../../ceph/placement/obstacles.ts";
import type { Placement } from "../../../ceph/placement/placement-model.ts";
import type { RollingStep } from "../../../ceph/plan/rolling.ts";
import { isMicrocephError } from "../../../errors/microceph-error.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import { type BoundedCall, checkStop, hostFacts } from "../permits/facts.ts";
import { hasCause, type StopRequest, textOf } from "../permits/judge.ts";

/**
 * Why restarting these OSDs one at a time would block I/O even with every OSD up and all data clean; null if it would
 * not. Waiting cannot help in that case, so it is reported before the first daemon restarts.
 * @param repaired the daemons that are brought back first. Ceph may have marked such an OSD out in the meantime.
 */
export async function restartObstacle(
  placement: Placement,
  steps: readonly Pick<RollingStep, "type" | "id">[],
  call: CallOptions,
  advice = "Use --force to accept the interruption",
  repaired: readonly string[] = [],
): Promise<string | null> {
  const osds = steps.filter(({ type }) => type === "osd").map(({ id }) => Number(id));
  if (osds.length === 0) return null;
  const pools = await cleanPools(placement, repaired, call).catch((error: unknown) => {
    // This is only an early warning: each OSD is checked again when its turn comes.
    if (isMicrocephError(error) && !call.signal?.aborted) return [];
    throw error;
  });
  const causes = pools.flatMap(({ name, tolerates }) => {
    const osd = tolerates.criticalOsds.find((id) => osds.includes(id));
    return osd === undefined
      ? []
      : [`some data would be unavailable while osd.${osd} restarts: pool ${name} has no replica to spare`];
  });
  return causes.length === 0 ? null : `${summarize(causes)}. ${advice}`;
}

async function cleanPools(
  placement: Placement,
  repaired: readonly string[],
  call: CallOptions,
): Promise<readonly PoolForecast[]> {
  const snapshot = await placement.read({ ...call, brief: true });
  const osds = snapshot.osds.map((osd) => ({
    ...osd,
    up: true,
    ...(repaired.includes(`osd.${osd.id}`) && { reweight: 1 }),
  }));
  return (await placement.predict({ ...snapshot, osds }, [], call.signal)).pools;
}

/** What the restart of a daemon asks for; undefined for the types whose restart needs no permit of its own. */
export function stopRequestOf(
  { type, id }: Pick<RollingStep, "type" | "id">,
  acceptsDowntime = false,
): StopRequest | undefined {
  const accepts = acceptsDowntime ? "any" : undefined;
  if (type === "osd") return { scope: { kind: "osd", osd: Number(id) }, accepts };
  // With fewer than three monitors, every restart of one pauses the cluster.
  return type === "mon" ? { scope: { kind: "mon", name: id }, accepts: accepts ?? "unavoidable" } : undefined;
}

/** Why one of these daemons gets no permit until the owner acts, as beside a maintenance; null if there is no such reason. */
export async function reservationObstacle(
  cluster: MemberContext,
  steps: readonly Pick<RollingStep, "type" | "id">[],
  call: BoundedCall,
): Promise<string | null> {
  if (hostFacts(cluster).every(({ alive, maintainedBy }) => alive && maintainedBy !== "operator"))
    return null;
  for (const request of steps.flatMap((step) => stopRequestOf(step) ?? [])) {
    const { obstacles } = await checkStop(cluster, request, call);
    if (hasCause(obstacles, "reservation")) return textOf(obstacles);
  }
  return null;
}
