import { z } from "zod";
import type { LocalStore } from "#state/store/local-store.ts";
import { dailyGrowth, growthWindowMs } from "./growth.ts";

/** The bytes stored in each pool at one time, by pool ID. */
const sampleSchema = z.object({ at: z.number(), stored: z.record(z.string(), z.number()) });
export type UsageSample = z.infer<typeof sampleSchema>;

const hourMs = 3_600_000;
const keyPrefix = "capacity/usage/";

/** Hourly samples of pool usage in this member's local store. */
export class UsageHistory {
  readonly #store: Pick<LocalStore, "list" | "put" | "delete">;
  readonly #prefix: string;
  #samples: Map<string, UsageSample>;

  /** Pool IDs are only meaningful within one Ceph cluster, so the samples of any other cluster are deleted. */
  constructor(store: Pick<LocalStore, "list" | "put" | "delete">, fsid: string) {
    this.#store = store;
    this.#prefix = `${keyPrefix}${fsid}/`;
    this.#samples = new Map();
    for (const [key, value] of store.list(keyPrefix)) {
      const { data } = sampleSchema.safeParse(value);
      if (data !== undefined && key.startsWith(this.#prefix)) this.#samples.set(key, data);
      else store.delete(key);
    }
  }

  /** Stores at most one sample per hour. Samples outside the window, as after the clock was set back, are deleted. */
  record(sample: UsageSample): void {
    const key = `${this.#prefix}${Math.floor(sample.at / hourMs)}`;
    if (this.#samples.has(key)) return;
    for (const [oldKey, { at }] of this.#samples) {
      if (at <= sample.at && sample.at - at <= growthWindowMs) continue;
      this.#store.delete(oldKey);
      this.#samples.delete(oldKey);
    }
    this.#store.put(key, sample);
    this.#samples.set(key, sample);
  }

  /** Bytes per day by which a pool grows (least squares); null with less than a day of history. */
  growthPerDay(pool: number): number | null {
    const points = [...this.#samples.values()].flatMap(({ at, stored }) => {
      const bytes = stored[pool];
      return bytes === undefined ? [] : [{ at, bytes }];
    });
    return dailyGrowth(points);
  }
}
