import type { Logger } from "pino";
import type { MonitorReport } from "#ceph/plan/quorum-survivor.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Planner } from "../engine/controller.ts";
import type { PlannerDeps } from "../engine/planner-deps.ts";
import { recordedEpoch } from "./recorded-epoch.ts";

/** The time in which a leader normally reconnects to a quorum that has just formed. */
const reconnectMs = 20_000;
const pollIntervalMs = 5_000;

export interface IsolatedLeaderDeps
  extends Pick<PlannerDeps, "self" | "entries" | "handOver" | "later" | "now"> {
  /** Whether this node's last poll of Ceph has failed. */
  readonly isCephSilent: () => boolean;
  /** The other voters that could take the lease. */
  readonly successors: () => readonly PeerId[];
  /** Asks a member's monitor through the mesh. The result is null if no monitor answers on that member. */
  readonly report: (peer: PeerId, signal: AbortSignal) => Promise<MonitorReport | null>;
  readonly log: Pick<Logger, "warn">;
}

/**
 * Hands the lease over if the leader is cut off from the monitors' quorum, for example by a firewall. Such a leader
 * could neither replace a monitor nor fail a service over.
 */
export function isolatedLeaderPlanner(deps: IsolatedLeaderDeps): Planner {
  let isolated: { readonly epoch: number; readonly since: number } | null = null;
  return async (signal, epoch) => {
    if (deps.isCephSilent()) deps.later(pollIntervalMs);
    if (!deps.isCephSilent() || !(await hasBetterSuccessor(deps, signal))) {
      isolated = null;
      return [];
    }
    if (isolated?.epoch !== epoch) isolated = { epoch, since: deps.now() };
    if (deps.now() - isolated.since >= reconnectMs) {
      deps.log.warn(
        "this node gives up the leader lease, because it cannot reach the quorum of Ceph's monitors",
      );
      deps.handOver();
    }
    return [];
  };
}

async function hasBetterSuccessor(deps: IsolatedLeaderDeps, signal: AbortSignal): Promise<boolean> {
  const isInQuorum = async (peer: PeerId): Promise<boolean> => {
    const report = await deps.report(peer, signal);
    // A monitor whose host was restored from a snapshot can form a quorum of its own, with an outdated map.
    return report?.inQuorum === true && report.epoch >= recordedEpoch(deps.entries());
  };
  // With its own monitor in the quorum, this node has another fault, such as a rejected key. All voters may share that
  // fault, and would then pass the lease around forever.
  if (await isInQuorum(deps.self)) return false;
  const answers = await Promise.allSettled(deps.successors().map(isInQuorum));
  return answers.some((answer) => answer.status === "fulfilled" && answer.value);
}
