import { z } from "zod";
import type { Planner } from "#control/engine/controller.ts";
import { counted } from "#ids/counted.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { recoveredKind, recoveryOf } from "../cluster-facts.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers, ReadsJournal, UsesLocalStore } from "../member-roles.ts";

const specKey = "recovery";

/** A request to recover the cluster. It is stored locally until the journal records the recovery. */
export const recoveryRequest = z.object({
  /** The new generation, which is higher than any generation that a reachable member has seen. */
  generation: z.int().min(2),
  /** The members that are permanently lost. */
  lost: z.array(z.custom<PeerId>(isPeerId)).max(1000),
  /** The number of members that agreed to an automatic recovery; null if an operator requested the recovery. */
  agreed: z.int().min(1).nullable().default(null),
  /**
   * True if the voter's etcd was rolled back to an earlier state. The voter then restores the journal in etcd from its
   * local copy of the journal.
   */
  fromCopy: z.boolean().default(false),
});
export type RecoveryRequest = z.infer<typeof recoveryRequest>;

type Store = MemberContext["deps"]["store"];

export function putRecoveryRequest(store: Store, request: z.input<typeof recoveryRequest>): void {
  store.put(specKey, recoveryRequest.parse(request));
}

export function dropRecoveryRequest(store: Store): void {
  // Delete the request only if it exists. This function runs in every planning round, and even a deletion that changes
  // nothing would be synced to disk.
  if (store.get(specKey) !== undefined) store.delete(specKey);
}

/** The stored recovery request, unless the journal already records that recovery. */
export function recoveryRequestOf({ deps, journal }: ReadsJournal & UsesLocalStore): RecoveryRequest | null {
  const request = recoveryRequest.safeParse(deps.store.get(specKey)).data;
  if (request === undefined) return null;
  return (recoveryOf(journal.entries())?.generation ?? 1) >= request.generation ? null : request;
}

/**
 * Proposes the first decision after a recovery. The decision names the only remaining voter, so that a former voter
 * that comes back online learns that it has lost its role.
 */
export function recoveryPlanner(
  runtime: KnowsMembers & UsesLocalStore & Pick<MemberContext, "voter">,
): Planner {
  return async () => {
    const request = recoveryRequestOf(runtime);
    if (request === null) {
      dropRecoveryRequest(runtime.deps.store);
      return [];
    }
    const { generation, lost, agreed } = request;
    const { self, handle, voter } = runtime;
    // Do not propose the recovery decision until this voter's etcd has become a single-member cluster, which raises
    // `voter.generation`. While the lost voters are still members of etcd, the decision could be replicated to them.
    if (voter.generation < generation) return [];
    const body = { peer: self, generation, lost: [...lost] } as unknown as Json;
    const who = agreed === null ? "an operator declared" : `a majority of ${agreed} members declared`;
    const withoutLoss =
      agreed === null
        ? "too many voters have lost their etcd data"
        : "etcd was interrupted while it removed the other voter";
    const cause = lost.length === 0 ? withoutLoss : `${who} ${counted(lost.length, "voter")} lost`;
    const reason = request.fromCopy
      ? `an operator recovered ${handle} from a rollback`
      : `${cause}; ${handle} is now the only voter`;
    return [{ kind: recoveredKind, body, agent: null, reason, lane: `${recoveredKind} ${self}` }];
  };
}
