import type { PoolForecast } from "#ceph/placement/forecast.ts";
import type { RollingStep } from "#ceph/plan/rolling.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { clause } from "#health/text.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Scope } from "./contract.ts";
import { type BoundedCall, checkStop, knownAbsences } from "./facts.ts";
import { adviceOf, judgeLayout, type Obstacle, type StopRequest } from "./judge.ts";

type Step = Pick<RollingStep, "type" | "id">;

/** What the restart of a daemon asks for; undefined for the types whose restart needs no permit of its own. */
export function stopRequestOf(
  { type, id }: Step,
  acceptsDowntime = false,
): (StopRequest & { readonly scope: Scope }) | undefined {
  const accepts = acceptsDowntime ? "any" : undefined;
  if (type === "osd") return { scope: { kind: "osd", osd: Number(id) }, accepts };
  // With fewer than three monitors, every restart of one pauses the cluster.
  return type === "mon" ? { scope: { kind: "mon", name: id }, accepts: accepts ?? "unavoidable" } : undefined;
}

interface SeriesTerms {
  readonly acceptsDowntime?: boolean;
  /** The daemons that are brought back first. Ceph may have marked such an OSD out in the meantime. */
  readonly repaired?: readonly string[];
}

/**
 * Judges a series of restarts before the first one. Returns a lasting obstacle, or null if there is none. An obstacle in
 * the layout comes first. This is only an early warning, because each daemon is judged again when its turn comes.
 */
export async function checkSeries(
  cluster: MemberContext,
  steps: readonly Step[],
  call: BoundedCall,
  { acceptsDowntime = false, repaired = [] }: SeriesTerms = {},
): Promise<Obstacle | null> {
  const osds = acceptsDowntime ? [] : steps.flatMap(({ type, id }) => (type === "osd" ? Number(id) : []));
  const layout = osds.length > 0 ? judgeLayout(osds, await settledPools(cluster, repaired, call)) : null;
  if (layout !== null) return layout;
  if (knownAbsences(cluster).absences.every(({ kind }) => kind !== "reservation")) return null;
  for (const request of steps.flatMap((step) => stopRequestOf(step) ?? [])) {
    const lasting = (await checkStop(cluster, request, call)).obstacles.find(({ isLasting }) => isLasting);
    if (lasting !== undefined) return lasting;
  }
  return null;
}

/** An obstacle with its advice for a terminal. Only an obstacle in the layout can be accepted. */
export function seriesRefusal(obstacle: Obstacle, advice = "Use --force to accept the interruption"): string {
  const { about, text } = obstacle;
  if (about === "layout") return `${text}. ${advice}`;
  const toEndMaintenance = adviceOf([obstacle]);
  return toEndMaintenance === undefined ? text : `${text}; ${clause(toEndMaintenance)}`;
}

/** The pools with every OSD up and all data clean; none if Ceph cannot tell. */
async function settledPools(
  cluster: MemberContext,
  repaired: readonly string[],
  call: BoundedCall,
): Promise<readonly PoolForecast[]> {
  const { placement } = cluster.deps.cephNode;
  try {
    const snapshot = await placement.read({ ...call, brief: true });
    const osds = snapshot.osds.map((osd) => ({
      ...osd,
      up: true,
      ...(repaired.includes(`osd.${osd.id}`) && { reweight: 1 }),
    }));
    return (await placement.predict({ ...snapshot, osds }, [], call.signal)).pools;
  } catch (error) {
    if (isMicrocephError(error) && !call.signal.aborted) return [];
    throw error;
  }
}
