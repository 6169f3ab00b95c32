import { z } from "zod";
import type { Json } from "../../ids/json.ts";
import type { DecisionNumber } from "../../state/journal/types.ts";
import { decisionNumber, isLater } from "../engine/numbers.ts";

const changed = z.object({ changes: z.literal(true) });

export interface PlacedMemory {
  get(key: string): unknown;
  put(key: string, value: Json): void;
  delete(key: string): void;
}

/**
 * What a node keeps of a daemon that decisions place on it and take off again: one change at a time, and none for a
 * decision that a later one has overtaken.
 */
export class PlacedHere {
  readonly #memory: PlacedMemory;
  readonly #key: string;
  #work: Promise<unknown> = Promise.resolve();

  constructor(memory: PlacedMemory, key: string) {
    this.#memory = memory;
    this.#key = key;
  }

  inOrder<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#work.then(work);
    this.#work = done.catch(() => undefined);
    return done;
  }

  /** `changes`: one that was placed before is told something else; known until `serves`, whatever happens. */
  placed(by: DecisionNumber, changes = false): void {
    const { generation, revision } = by;
    this.#memory.put(this.#key, {
      ...{ generation, revision },
      ...(changes || this.isChanged ? { changes: true } : {}),
    });
  }

  /** What it was told has taken effect. */
  serves(by: DecisionNumber): void {
    this.#memory.put(this.#key, { generation: by.generation, revision: by.revision });
  }

  /**
   * Whether one that was there before was told something else that has not taken effect yet: there is no way back,
   * because its former settings are gone.
   */
  get isChanged(): boolean {
    return changed.safeParse(this.#memory.get(this.#key)).success;
  }

  /** Whether a decision has placed it here, and none has taken it off since. */
  get isHere(): boolean {
    return this.#memory.get(this.#key) !== undefined;
  }

  /** Nothing of it is left here. */
  forget(): void {
    this.#memory.delete(this.#key);
  }

  /** Carry out that it was removed, unless a later decision placed it again. @returns whether there was anything */
  drop(by: DecisionNumber, remove: () => Promise<void>): Promise<boolean> {
    return this.inOrder(async () => {
      const placed = decisionNumber.safeParse(this.#memory.get(this.#key)).data;
      // An order may be obeyed before this node's copy of the journal has it.
      if (placed === undefined || isLater(placed, by)) return false;
      await remove();
      this.forget();
      return true;
    });
  }
}
