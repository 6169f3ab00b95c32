import { kinds, lanes } from "#control/decisions.ts";
import type { Planner, Proposal } from "#control/engine/controller.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { EtcdMember } from "#state/etcd/etcd-api.ts";
import { handleOf } from "#state/etcd/voters.ts";
import type { Entry } from "#state/journal/types.ts";
import { withdrawnAdditions, withdrawnRemovals } from "../cluster-facts.ts";

export interface LateChangeDeps {
  readonly entries: () => readonly Entry[];
  /** etcd's voters and learners. */
  readonly etcd: () => Promise<readonly EtcdMember[]>;
}

/**
 * Makes the journal and etcd agree if etcd has applied a change although the decision was withdrawn. etcd cannot fence a
 * change of its members, so a request that timed out, or that a former leader sent, may still take effect.
 *
 * - After a late removal, the journal would count a voter that does not exist. The executor finds the member absent, and
 *   sends no second request.
 * - After a late addition, the learner would make etcd refuse every other addition, so it is removed.
 */
export function lateChanges({ entries, etcd }: LateChangeDeps): Planner {
  return async () => {
    const before = entries();
    if (withdrawnRemovals(before).length === 0 && withdrawnAdditions(before).length === 0) return [];
    const members = await etcd();
    const inEtcd = (handle: Handle): EtcdMember | undefined =>
      members.find((one) => handleOf(one) === handle);
    // The journal is read again, because a decision may have added the member to etcd meanwhile.
    const after = entries();
    return [
      ...withdrawnRemovals(after)
        .filter(({ handle }) => inEtcd(handle) === undefined)
        .map((body) => removal(body, `etcd removed ${body.handle} although that removal was withdrawn`)),
      ...withdrawnAdditions(after)
        .filter(({ handle }) => inEtcd(handle)?.learner)
        .map((body) =>
          removal(body, `etcd added ${body.handle} as a learner although that addition was withdrawn`),
        ),
    ];
  };
}

function removal({ peer, handle }: { peer: PeerId; handle: Handle }, reason: string): Proposal {
  return { kind: kinds.voterOut, body: { peer, handle }, agent: null, reason, lane: lanes.votes };
}
