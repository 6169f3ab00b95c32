import { kinds, lanes } from "../../control/decisions.ts";
import type { Planner } from "../../control/engine/controller.ts";
import type { Entry } from "../../state/journal/types.ts";
import { withdrawnRemovals } from "./cluster-facts.ts";

export interface LateRemovalDeps {
  readonly entries: () => readonly Entry[];
  /** The handles of etcd's voters and learners. */
  readonly etcd: () => Promise<readonly string[]>;
}

/**
 * Records the removal of a voter that etcd has applied although the decision was withdrawn. etcd cannot fence a change of
 * its members, so a request that timed out, or that a former leader sent, may still take effect. The journal would then
 * count a voter that does not exist. The executor finds the member absent, and sends no second request.
 */
export function lateRemovals({ entries, etcd }: LateRemovalDeps): Planner {
  return async () => {
    if (withdrawnRemovals(entries()).length === 0) return [];
    const listed = await etcd();
    // The journal is read again, because a decision may have added the member to etcd meanwhile.
    return withdrawnRemovals(entries())
      .filter(({ handle }) => !listed.includes(handle))
      .map(({ peer, handle }) => ({
        kind: kinds.voterOut,
        body: { peer, handle },
        agent: null,
        reason: `etcd removed ${handle} although that removal was withdrawn`,
        lane: lanes.votes,
      }));
  };
}
