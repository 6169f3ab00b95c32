import { MicrocephError } from "../../errors/microceph-error.ts";
import type { EntryId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { compareNumbers } from "./numbers.ts";
import type { DecisionNumber } from "./types.ts";

/** What the fence needs of the node's durable store; a write that returned survives power loss. */
export interface FenceStore {
  get<T extends Json>(key: string): T | undefined;
  put(key: string, value: Json): void;
  transaction<T>(work: () => T): T;
}

export type Verdict =
  | { readonly verdict: "obey" }
  /** Overtaken by a later number, or cancelled. */
  | { readonly verdict: "stale" }
  /** Carried out before: this is what came of it. */
  | { readonly verdict: "done"; readonly result: Json };

type EntryState = {
  generation: number;
  revision: number;
  state: "obeyed" | "done" | "cancelled";
  result: Json;
};

const highestKey = "fence/highest";
const entryStatePrefix = "fence/entry/";

/**
 * The agent's durable memory of what it was told: the highest number obeyed, and for each entry what came of
 * it. The agent runs one step of an entry at a time and asks here before it, and cancels only between.
 */
export class AgentFence {
  readonly #store: FenceStore;

  constructor(deps: { store: FenceStore }) {
    this.#store = deps.store;
  }

  /** Whether an order may be carried out; when it may, its number is remembered before this returns. */
  check(entry: EntryId, number: DecisionNumber): Verdict {
    return this.#store.transaction((): Verdict => {
      const stored = this.#stateOf(entry);
      if (stored?.state === "done") return { verdict: "done", result: stored.result };
      if (stored?.state === "cancelled" || this.#isSuperseded(number)) return { verdict: "stale" };
      this.#remember(entry, number, "obeyed", null);
      return { verdict: "obey" };
    });
  }

  /** Remember what came of an entry: an order given again is answered with it. */
  finish(entry: EntryId, number: DecisionNumber, result: Json): void {
    this.#store.transaction(() => {
      const stored = this.#stateOf(entry);
      if (stored?.state === "cancelled") {
        throw new Error(`decision ${entry} was carried out after its cancellation was acknowledged`);
      }
      if (stored?.state !== "done") this.#remember(entry, number, "done", result);
    });
  }

  /**
   * Promise, durably, never to carry the entry out. @returns false when it has been carried out already, unless that
   * has been reverted
   * @throws STALE_DECISION when the entry has been obeyed under a later number: the asker is overtaken
   */
  acknowledgeCancel(entry: EntryId, number: DecisionNumber, reverted = false): boolean {
    return this.#store.transaction(() => {
      const stored = this.#stateOf(entry);
      if (stored?.state === "done" && !reverted) return false;
      if (stored && compareNumbers(number, stored) < 0) {
        throw new MicrocephError(
          "STALE_DECISION",
          `the request to execute decision ${entry} is outdated, because the leader has sent a newer request for it`,
          {
            data: { entry },
          },
        );
      }
      if (stored?.state !== "cancelled") this.#remember(entry, number, "cancelled", null);
      return true;
    });
  }

  /** Highest number obeyed, null before the first. */
  highest(): DecisionNumber | null {
    return this.#store.get<{ generation: number; revision: number }>(highestKey) ?? null;
  }

  #isSuperseded(number: DecisionNumber): boolean {
    const highest = this.highest();
    return highest !== null && compareNumbers(number, highest) < 0;
  }

  #remember(entry: EntryId, number: DecisionNumber, state: EntryState["state"], result: Json): void {
    const { generation, revision } = number;
    if (!this.#isSuperseded(number)) this.#store.put(highestKey, { generation, revision });
    this.#store.put(`${entryStatePrefix}${entry}`, { generation, revision, state, result });
  }

  #stateOf(entry: EntryId): EntryState | undefined {
    return this.#store.get<EntryState>(`${entryStatePrefix}${entry}`);
  }
}
