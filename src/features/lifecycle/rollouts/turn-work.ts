import type { ExecutorDeps, ExecutorTools } from "#control/engine/executor-deps.ts";
import { runningRestarts } from "#features/cluster/restarts/restart-turn.ts";
import { shutdownRecords } from "#features/cluster/shutdown/records.ts";
import type { LeaderContext, MemberContext } from "#node/member/member-context.ts";
import type { Entry } from "#state/journal/types.ts";
import type { Turn } from "./decisions.ts";
import { rolloutsOf } from "./progress.ts";

/** The subject under which the leader explains what the open turn is doing. */
export const activitySubject = "rollout";
export const pollIntervalMs = 1_000;

/** One attempt of the leader to execute a turn. */
export interface TurnWork {
  readonly cluster: MemberContext;
  readonly leader: LeaderContext;
  readonly deps: ExecutorDeps;
  readonly tools: ExecutorTools;
  readonly entry: Entry;
  readonly turn: Turn;
  readonly signal: AbortSignal;
}

export function isStopped({ cluster, turn }: TurnWork): boolean {
  const rollouts = rolloutsOf(cluster.journal.entries());
  return rollouts.find(({ body }) => body.id === turn.rollout)?.stops.length !== 0;
}

/** The other operations that stop daemons, and that must therefore finish first. */
export async function competitors({ cluster, signal }: TurnWork): Promise<string[]> {
  return shutdownRecords(cluster.document).size > 0
    ? ["the cluster is shutting down, or starting after a shutdown"]
    : runningRestarts(cluster, signal);
}
