import { z } from "zod";
import type { Planner } from "../../control/engine/controller.ts";
import { counted } from "../../ids/counted.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { recoveredKind, recoveryOf } from "./cluster-facts.ts";
import type { MemberContext } from "./member-context.ts";
import type { KnowsMembers, ReadsJournal, UsesLocalStore } from "./member-roles.ts";

const specKey = "recovery";

/** What an operator has declared, kept from the declaration until the journal says it. */
export const recoveryRequest = z.object({
  /** Above any that a member within reach has seen. */
  generation: z.int().min(2),
  /** Members that are gone for good. */
  lost: z.array(z.custom<PeerId>(isPeerId)).max(1000),
  /** So many members agreed, and no operator had to say it; null: one did. */
  agreed: z.int().min(1).nullable().default(null),
  /** The voter was rolled back, and restores the journal in its etcd from its copy. */
  fromCopy: z.boolean().default(false),
});
export type RecoveryRequest = z.infer<typeof recoveryRequest>;

type Store = MemberContext["deps"]["store"];

export function putRecoveryRequest(store: Store, request: z.input<typeof recoveryRequest>): void {
  store.put(specKey, recoveryRequest.parse(request));
}

export function dropRecoveryRequest(store: Store): void {
  // Asked at each plan: a write that changes nothing is synced all the same.
  if (store.get(specKey) !== undefined) store.delete(specKey);
}

/** The declaration that the journal does not say yet. */
export function recoveryRequestOf({ deps, journal }: ReadsJournal & UsesLocalStore): RecoveryRequest | null {
  const request = recoveryRequest.safeParse(deps.store.get(specKey)).data;
  if (request === undefined) return null;
  return (recoveryOf(journal.entries())?.generation ?? 1) >= request.generation ? null : request;
}

/** The first decision after a recovery: who is left to decide, so that whoever comes back learns that it has no vote. */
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
    // As long as this etcd still counts the lost among its members, it would say so in their journal, too.
    if (voter.generation < generation) return [];
    const body = { peer: self, generation, lost: [...lost] } as unknown as Json;
    const who = agreed === null ? "an operator declared" : `a majority of ${agreed} members declared`;
    const reason = request.fromCopy
      ? `an operator recovered ${handle} from a rollback`
      : `${who} ${counted(lost.length, "voter")} lost; ${handle} is now the only voter`;
    return [{ kind: recoveredKind, body, agent: null, reason, lane: `${recoveredKind} ${self}` }];
  };
}
