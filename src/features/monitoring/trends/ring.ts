import type { z } from "zod";
import type { Json } from "#ids/json.ts";
import type { LocalStore } from "#state/store/local-store.ts";

export type RingStore = Pick<LocalStore, "list" | "put" | "delete" | "transaction">;

export interface RingShape {
  readonly stepMs: number;
  readonly length: number;
}

export interface Interval<Entry> {
  /** Milliseconds since the epoch. */
  readonly start: number;
  readonly record: Entry | undefined;
}

/**
 * One record for each of the last `length` intervals of time, as in RRDtool. An interval's record replaces the one that
 * is a whole turn older, and nothing is deleted because of its age. The size is therefore fixed, and a wrong clock
 * damages only as many records as it writes.
 */
export class Ring<Entry extends { readonly at: number; readonly [key: string]: Json }> {
  readonly shape: RingShape;
  readonly #store: RingStore;
  readonly #prefix: string;
  readonly #byPosition = new Map<number, Entry>();
  readonly #unsaved = new Set<number>();

  constructor(store: RingStore, prefix: string, shape: RingShape, schema: z.ZodType<Entry>) {
    this.shape = shape;
    this.#store = store;
    this.#prefix = prefix;
    for (const [, value] of store.list(prefix)) {
      const { data } = schema.safeParse(value);
      if (data !== undefined) this.#byPosition.set(this.#positionOf(data.at), data);
    }
  }

  /** The record of the interval that contains this time. */
  get(at: number): Entry | undefined {
    const record = this.#byPosition.get(this.#positionOf(at));
    return record !== undefined && this.#numberOf(record.at) === this.#numberOf(at) ? record : undefined;
  }

  /** Changes only the memory, until `save` is called. */
  set(record: Entry): void {
    const position = this.#positionOf(record.at);
    this.#byPosition.set(position, record);
    this.#unsaved.add(position);
  }

  /** All intervals up to the current one, oldest first. A record from the future was written by a wrong clock. */
  intervals(now: number): Interval<Entry>[] {
    const { stepMs, length } = this.shape;
    return Array.from({ length }, (_, index): Interval<Entry> => {
      const start = (this.#numberOf(now) - length + 1 + index) * stepMs;
      const record = this.get(start);
      return { start, record: record !== undefined && record.at <= now ? record : undefined };
    });
  }

  records(now: number): Entry[] {
    return this.intervals(now).flatMap(({ record }) => (record === undefined ? [] : [record]));
  }

  /** Takes another member's record wherever it is more complete. Repeating this changes nothing. */
  merge(records: readonly Entry[], now: number, completeness: (record: Entry) => number): void {
    const oldest = this.#numberOf(now) - this.shape.length + 1;
    for (const record of records) {
      const number = this.#numberOf(record.at);
      if (number < oldest || number > this.#numberOf(now)) continue;
      const own = this.get(record.at);
      if (own !== undefined && own.at <= now && completeness(own) >= completeness(record)) continue;
      // The other member's clock may be slightly ahead.
      this.set({ ...record, at: Math.min(record.at, now) });
    }
  }

  /** Returns a function to call once the surrounding transaction has been committed. Throws the store's errors. */
  save(): () => void {
    for (const position of this.#unsaved) {
      this.#store.put(`${this.#prefix}${position}`, this.#byPosition.get(position) ?? null);
    }
    return () => this.#unsaved.clear();
  }

  #numberOf(at: number): number {
    return Math.floor(at / this.shape.stepMs);
  }

  #positionOf(at: number): number {
    return this.#numberOf(at) % this.shape.length;
  }
}
