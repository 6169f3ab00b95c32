import { z } from "zod";
import type { Json } from "#ids/json.ts";
import { type InOrder, oneAtATime } from "#process/one-at-a-time.ts";
import type { DecisionNumber } from "#state/journal/types.ts";
import { decisionNumber, isLater } from "../engine/numbers.ts";

const changed = z.object({ changes: z.literal(true) });

export interface KeyValueStore {
  get(key: string): unknown;
  put(key: string, value: Json): void;
  delete(key: string): void;
}

/**
 * A node's record of the decision that deployed one of its daemons. This class serialises the changes of that daemon,
 * and ignores a removal that a later decision has superseded.
 */
export class DeploymentRecord {
  readonly #store: KeyValueStore;
  readonly #key: string;
  readonly inOrder: InOrder = oneAtATime();

  constructor(store: KeyValueStore, key: string) {
    this.#store = store;
    this.#key = key;
  }

  /**
   * Records that the decision `by` is deploying the daemon. `changes` is true if the deployment reconfigures an
   * existing daemon. Once `changes` is stored, it stays set across crashes and further deployments, until `serves` is
   * called.
   */
  placed(by: DecisionNumber, changes = false): void {
    const { generation, revision } = by;
    this.#store.put(this.#key, {
      generation,
      revision,
      ...(changes || this.isChanged ? { changes: true } : {}),
    });
  }

  /** Records that the deployment has taken effect. */
  serves(by: DecisionNumber): void {
    this.#store.put(this.#key, { generation: by.generation, revision: by.revision });
  }

  /**
   * Whether an existing daemon has been reconfigured and does not serve with its new settings yet. Such a deployment
   * cannot be reverted, because the previous settings are gone.
   */
  get isChanged(): boolean {
    return changed.safeParse(this.#store.get(this.#key)).success;
  }

  /** Whether a decision has deployed the daemon on this node, and none has removed it since. */
  get isHere(): boolean {
    return this.#store.get(this.#key) !== undefined;
  }

  /** Deletes the record, once nothing of the daemon is left on this node. */
  forget(): void {
    this.#store.delete(this.#key);
  }

  /** Removes the daemon, unless a decision after `by` has deployed it again. @returns whether it was removed */
  drop(by: DecisionNumber, remove: () => Promise<void>): Promise<boolean> {
    return this.inOrder(async () => {
      const placed = decisionNumber.safeParse(this.#store.get(this.#key)).data;
      // Keep a daemon that a later decision has deployed. The agent may have executed that decision before it appears
      // in this node's copy of the journal.
      if (placed === undefined || isLater(placed, by)) return false;
      await remove();
      this.forget();
      return true;
    });
  }
}
