import {
  type TrafficRange,
  type TrafficRecord,
  type TrendRecords,
  trafficRecord,
  type UsageRange,
  type UsageRecord,
  usageRecord,
} from "./contract.ts";
import { addCounters } from "./counters.ts";
import { Ring, type RingShape, type RingStore } from "./ring.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const keyPrefix = "trends/";

/** This member's history of traffic and usage, in 806 rows of the local store at most. */
export class TrendHistory {
  readonly traffic: Readonly<Record<TrafficRange, Ring<TrafficRecord>>>;
  readonly usage: Readonly<Record<UsageRange, Ring<UsageRecord>>>;
  readonly #store: RingStore;

  /** Deletes the history of any other Ceph cluster. */
  constructor(store: RingStore, fsid: string) {
    const prefix = `${keyPrefix}${fsid}/`;
    const foreign = store.list(keyPrefix).filter(([key]) => !key.startsWith(prefix));
    if (foreign.length > 0) {
      store.transaction(() => {
        for (const [key] of foreign) store.delete(key);
      });
    }
    const traffic = (range: TrafficRange, shape: RingShape): Ring<TrafficRecord> =>
      new Ring(store, `${prefix}traffic/${range}/`, shape, trafficRecord);
    const usage = (range: UsageRange, shape: RingShape): Ring<UsageRecord> =>
      new Ring(store, `${prefix}usage/${range}/`, shape, usageRecord);
    this.#store = store;
    this.traffic = {
      hour: traffic("hour", { stepMs: minuteMs, length: 60 }),
      day: traffic("day", { stepMs: 10 * minuteMs, length: 144 }),
      month: traffic("month", { stepMs: 2 * hourMs, length: 360 }),
    };
    this.usage = {
      month: usage("month", { stepMs: 6 * hourMs, length: 120 }),
      year: usage("year", { stepMs: 72 * hourMs, length: 122 }),
    };
  }

  /** Adds a measurement to the intervals that contain its time. */
  addTraffic(measured: TrafficRecord, now: number): void {
    for (const ring of Object.values(this.traffic)) {
      const stored = ring.get(measured.at);
      // A record from the future is left from a time when the clock was ahead.
      if (stored === undefined || stored.at > now) ring.set(measured);
      else {
        const seconds = stored.seconds + measured.seconds;
        ring.set({ ...addCounters(stored, measured), seconds, at: Math.max(stored.at, measured.at) });
      }
    }
  }

  hasUsage(now: number): boolean {
    return (this.usage.month.get(now)?.at ?? Infinity) <= now;
  }

  /** An interval keeps its first measurement, unless a later one covers more items. */
  addUsage(measured: UsageRecord): void {
    for (const ring of Object.values(this.usage)) ring.merge([measured], measured.at, itemCount);
  }

  records(now: number): TrendRecords {
    return {
      traffic: Object.fromEntries(
        Object.entries(this.traffic).map(([range, ring]) => [range, ring.records(now)]),
      ),
      usage: Object.fromEntries(
        Object.entries(this.usage).map(([range, ring]) => [range, ring.records(now)]),
      ),
    };
  }

  /** Fills gaps from the records of another member. */
  merge({ traffic, usage }: TrendRecords, now: number): void {
    for (const [range, ring] of Object.entries(this.traffic)) {
      // Two members that observed a whole interval differ by a moment, which is not worth a write.
      ring.merge(traffic[range] ?? [], now, ({ seconds }) => Math.round(seconds / 10));
    }
    for (const [range, ring] of Object.entries(this.usage)) ring.merge(usage[range] ?? [], now, itemCount);
  }

  /** Writes what has changed in one transaction. Throws the store's errors. */
  save(): void {
    const rings = [...Object.values(this.traffic), ...Object.values(this.usage)];
    const confirmations = this.#store.transaction(() => rings.map((ring) => ring.save()));
    for (const confirm of confirmations) confirm();
  }
}

function itemCount({ bytes }: UsageRecord): number {
  return Object.keys(bytes).length;
}
