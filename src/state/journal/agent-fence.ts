import { MicrocephError } from "#errors/microceph-error.ts";
import type { EntryId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { compareNumbers, sameNumber } from "./numbers.ts";
import type { DecisionNumber } from "./types.ts";

/** The part of the local store that the fence uses. A write that has returned survives a power loss. */
export interface FenceStore {
  get<T extends Json>(key: string): T | undefined;
  put(key: string, value: Json): void;
  transaction<T>(work: () => T): T;
}

export type Verdict =
  | { readonly verdict: "obey" }
  /**
   * The task must not be executed: the agent has accepted a task with a higher decision number, or this task was
   * cancelled.
   */
  | { readonly verdict: "stale" }
  /**
   * The agent has begun this task under the same number, and has since accepted another decision of the same generation
   * with a higher number. The fence cannot tell whether the task is outdated.
   */
  | { readonly verdict: "overtaken" }
  /** The task was executed before, with this result. */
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
 * Protects an agent against outdated and repeated tasks. The fence durably stores the highest decision number that the
 * agent has accepted, and the outcome of each decision.
 *
 * The agent must consult the fence before each step of a task. It must run the steps of one decision one at a time, and
 * may cancel a task only between steps.
 */
export class AgentFence {
  readonly #store: FenceStore;

  constructor(deps: { store: FenceStore }) {
    this.#store = deps.store;
  }

  /**
   * Decides whether the agent may execute a task. If the verdict is `obey`, the task's decision number is on disk when
   * this method returns.
   */
  check(entry: EntryId, number: DecisionNumber): Verdict {
    return this.#store.transaction((): Verdict => {
      const stored = this.#stateOf(entry);
      if (stored?.state === "done") return { verdict: "done", result: stored.result };
      if (stored?.state === "cancelled") return { verdict: "stale" };
      if (this.#isSuperseded(number)) {
        const isRetry =
          stored !== undefined &&
          sameNumber(stored, number) &&
          this.highest()?.generation === number.generation;
        return isRetry ? { verdict: "overtaken" } : { verdict: "stale" };
      }
      this.#remember(entry, number, "obeyed", null);
      return { verdict: "obey" };
    });
  }

  /** Stores the result of an entry. If the task is sent again, it is answered with this result. */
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
   * Durably promises that the agent will never execute this decision.
   * @returns false if the agent has already executed the decision and has not reverted it
   * @throws STALE_DECISION if the agent has accepted the decision under a higher number, so the caller is outdated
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

  /** The highest decision number of any task that the agent has accepted, or null if it has accepted no task. */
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
