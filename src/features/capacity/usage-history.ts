import { z } from "zod";
import type { LocalStore } from "../../state/store/local-store.ts";

/** The bytes stored in each pool at one time, by pool ID. */
const sampleSchema = z.object({ at: z.number(), stored: z.record(z.string(), z.number()) });
export type UsageSample = z.infer<typeof sampleSchema>;

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/** The trend is taken over two weeks, so that it covers weekly backups twice. */
const windowMs = 14 * dayMs;
/** A shorter history would mistake one working day, or one copy job, for the trend. */
const shortestSpanMs = dayMs;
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
      if (at <= sample.at && sample.at - at <= windowMs) continue;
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
    const times = points.map(({ at }) => at);
    if (Math.max(...times) - Math.min(...times) < shortestSpanMs) return null;
    const meanAt = times.reduce((sum, at) => sum + at, 0) / points.length;
    const meanBytes = points.reduce((sum, { bytes }) => sum + bytes, 0) / points.length;
    const covariance = points.reduce((sum, { at, bytes }) => sum + (at - meanAt) * (bytes - meanBytes), 0);
    const variance = points.reduce((sum, { at }) => sum + (at - meanAt) ** 2, 0);
    return Math.round((covariance / variance) * dayMs);
  }
}
