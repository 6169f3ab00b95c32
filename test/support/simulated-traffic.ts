import type { OsdCounters } from "#features/monitoring/trends/contract.ts";
import { noTraffic } from "#features/monitoring/trends/counters.ts";
import { TrendHistory } from "#features/monitoring/trends/history.ts";
import { Recorder } from "#features/monitoring/trends/recorder.ts";
import type { RingStore } from "#features/monitoring/trends/ring.ts";
import type { Measured } from "#features/monitoring/trends/survey.ts";
import { TrafficMeter } from "#features/monitoring/trends/traffic-meter.ts";

/** Three equally busy OSDs and two clocks, for real recorders on a real store. Every write takes 5 ms. */
export class SimulatedTraffic {
  wallMs = Date.parse("2026-03-01T00:00:00Z");
  isCephKnown = true;
  shares: readonly Measured[] = [];
  remoteReadings = 0;
  surveys = 0;
  #steadyMs = 0;
  #writtenBytes = 0;

  /** A new recorder on a used store is a daemon that was killed and has started again. */
  recorder(store: RingStore, other?: Recorder): Recorder {
    const clocks = { now: (): number => this.wallMs, steadyNow: (): number => this.#steadyMs };
    return new Recorder({
      ...clocks,
      history: new TrendHistory(store, "fsid"),
      meter: new TrafficMeter({
        ...clocks,
        isCephKnown: () => this.isCephKnown,
        local: async () => [this.#countersOf(0)],
        remote: async () => {
          this.remoteReadings += 1;
          return { counters: [this.#countersOf(1), this.#countersOf(2)], asked: 3, running: 3 };
        },
      }),
      capacity: () => ({ pools: [], space: { pool: null, writableBytes: 1e12, limit: "", fullAt: null } }),
      survey: async () => {
        this.surveys += 1;
        return { share: this.shares, bucket: [] };
      },
      otherRecords: async () => (other === undefined ? [] : [other.records()]),
      log: { debug: () => undefined },
    });
  }

  async run(recorders: readonly Recorder[], minutes: number, bytesPerSecond: number): Promise<void> {
    for (let minute = 0; minute < minutes; minute += 1) {
      this.wallMs += 60_000;
      this.#steadyMs += 60_000;
      this.#writtenBytes += 60 * bytesPerSecond;
      for (const recorder of recorders) await recorder.tick();
    }
  }

  #countersOf(osd: number): OsdCounters {
    const writeBytes = this.#writtenBytes / 3;
    const writes = writeBytes / 1000;
    return {
      ...noTraffic,
      osd,
      writeBytes,
      writes,
      writeSeconds: writes / 200,
      replicaBytes: 2 * writeBytes,
    };
  }
}
