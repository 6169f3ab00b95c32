import type { OsdCounters, TrafficRecord } from "./contract.ts";
import { noTraffic, type OsdCount, trafficBetween } from "./counters.ts";

/** Ceph's own daemons and the probes of the services move less than this in an idle cluster. */
const idleBytesPerSecond = 4096;
/** While this node's OSDs are idle, the other members are asked only this often. */
const idleIntervalMs = 290_000;
/** After a longer pause, as when this daemon was frozen, nobody knows when the counted traffic happened. */
const longestIntervalMs = 150_000;

export interface RemoteCounters extends OsdCount {
  readonly counters: readonly OsdCounters[];
}

export interface TrafficMeterDeps {
  /** The counters of this node's OSDs. Never rejects. */
  readonly local: () => Promise<readonly OsdCounters[]>;
  /** The counters of the other members' OSDs, and numbers of OSDs that include this node's. Never rejects. */
  readonly remote: () => Promise<RemoteCounters>;
  /** False while it is unknown which OSDs are running. */
  readonly isCephKnown: () => boolean;
  readonly now: () => number;
  readonly steadyNow: () => number;
}

/** Turns the OSDs' counters into the traffic since the previous measurement. Durations never come from the wall clock. */
export class TrafficMeter {
  readonly #deps: TrafficMeterDeps;
  #previous: { readonly steadyAt: number; readonly localBytes: number } | null = null;
  #baseline: { readonly steadyAt: number; readonly counters: readonly OsdCounters[] } | null = null;
  #isIdle = false;

  constructor(deps: TrafficMeterDeps) {
    this.#deps = deps;
  }

  /** Null if the traffic is unknown. With `mayAssumeIdle`, an idle cluster costs no request to another member. */
  async measure(mayAssumeIdle: boolean): Promise<TrafficRecord | null> {
    const { local, remote, isCephKnown, now, steadyNow } = this.#deps;
    const previous = this.#previous;
    const baseline = this.#baseline;
    this.#previous = null;
    if (!isCephKnown()) return null;

    const steadyAt = steadyNow();
    const elapsedMs = steadyAt - (previous?.steadyAt ?? -Infinity);
    const interval = { at: Math.round(now() - elapsedMs / 2), seconds: Math.round(elapsedMs) / 1000 };
    const own = await local();
    const localBytes = own.reduce((sum, one) => sum + one.readBytes + one.writeBytes + one.replicaBytes, 0);
    this.#previous = { steadyAt, localBytes };
    const isContinuous = previous !== null && baseline !== null && elapsedMs <= longestIntervalMs;
    if (isContinuous && mayAssumeIdle && this.#isIdle && own.length > 0) {
      // The baseline stays, so traffic that bypassed this node's OSDs is counted by a later measurement.
      const isStillIdle = isIdle(Math.abs(localBytes - previous.localBytes), interval.seconds);
      if (isStillIdle && steadyAt - baseline.steadyAt < idleIntervalMs) return { ...noTraffic, ...interval };
    }

    const others = await remote();
    const counters = [...own, ...others.counters];
    this.#baseline = { steadyAt, counters };
    this.#isIdle = false;
    if (!isContinuous) return null;
    const traffic = trafficBetween(baseline.counters, counters, others);
    if (traffic === null) return null;
    this.#isIdle = isIdle(traffic.readBytes + traffic.writeBytes, (steadyAt - baseline.steadyAt) / 1000);
    return { ...(this.#isIdle ? noTraffic : traffic), ...interval };
  }
}

function isIdle(bytes: number, seconds: number): boolean {
  return bytes <= idleBytesPerSecond * seconds;
}
