import type { Model } from "./linearizability.ts";

/** Epoch 0 is no lease; a head is the hash of the newest record, empty before the first. */
export type JournalOperation =
  | { readonly do: "take"; readonly epoch: number }
  | { readonly do: "revoke"; readonly epoch: number }
  | { readonly do: "append"; readonly epoch: number; readonly previous: string; readonly head: string }
  | { readonly do: "read"; readonly epoch: number | undefined; readonly head: string | undefined };

interface JournalState {
  /** Of the newest lease. */
  readonly epoch: number;
  readonly held: boolean;
  readonly head: string;
}

/**
 * What lease and journal promise: epochs rise, a lease that ended never comes back, and a record is written only under
 * the present lease and on the present head. Time is no part of it: a lease may run out at any moment.
 */
export const journalModel: Model<JournalState, JournalOperation> = {
  initial: { epoch: 0, held: false, head: "" },
  step(state, operation) {
    const holds = state.held && state.epoch === operation.epoch;
    switch (operation.do) {
      case "take":
        return operation.epoch > state.epoch ? { ...state, epoch: operation.epoch, held: true } : undefined;
      case "revoke":
        return holds ? { ...state, held: false } : state;
      case "append":
        return holds && state.head === operation.previous ? { ...state, head: operation.head } : undefined;
      case "read":
        if ((operation.head ?? state.head) !== state.head) return undefined;
        if (operation.epoch === 0) return { ...state, held: false };
        return holds || operation.epoch === undefined ? state : undefined;
    }
  },
};
