import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import type {
  TrafficRange,
  TrafficRecord,
  TrafficTrend,
  TrendRecords,
  UsageRange,
  UsageTrend,
} from "./contract.ts";
import type { TrendHistory } from "./history.ts";
import type { Ring } from "./ring.ts";
import type { Survey } from "./survey.ts";
import type { TrafficMeter } from "./traffic-meter.ts";
import { type UsageFacts, usageRecordOf, usageReport } from "./usage-report.ts";

/** Traffic is saved within a minute. That nothing has happened is saved only this often, to spare the system disk. */
const idleSaveMs = 30 * 60_000;
/** A request starts a new measurement if the last one is older than this. */
const freshMs = { traffic: 4_000, survey: 60_000, fill: 50_000 };
/** A request waits this long for new measurements, and is then answered from what is known. */
const patienceMs = 700;
/** A member that has just started has more urgent work than measuring shares and buckets. */
const settleMs = 5 * 60_000;

interface RecorderDeps {
  readonly history: TrendHistory;
  readonly meter: Pick<TrafficMeter, "measure">;
  readonly capacity: () => Pick<Capacity, "space" | "pools">;
  readonly survey: () => Promise<Survey>;
  /** The history of some other members, with null for each that did not answer. */
  readonly otherRecords: () => Promise<readonly (TrendRecords | null)[]>;
  readonly now: () => number;
  readonly steadyNow: () => number;
  readonly log: Pick<Logger, "debug">;
}

type Task = keyof typeof freshMs;

/** Decides when to measure, when to save, and when to fill gaps from other members. */
export class Recorder {
  readonly #deps: RecorderDeps;
  readonly #startedAt: number;
  readonly #running = new Map<Task, Promise<void>>();
  readonly #endedAt = new Map<Task, number>();
  #savedAt: number;
  #tickedAt = -Infinity;
  #hasNews = false;
  #hasGap = true;
  #isMeasuring = false;
  #survey: Survey | null = null;

  constructor(deps: RecorderDeps) {
    this.#deps = deps;
    this.#startedAt = deps.steadyNow();
    this.#savedAt = this.#startedAt;
  }

  /** Runs at the start of every minute. Never rejects. */
  async tick(): Promise<void> {
    const { history, capacity, now, steadyNow } = this.#deps;
    this.#tickedAt = steadyNow();
    await this.#run("traffic", () => this.#measureTraffic(true));
    // While the gap lasts, the other members probably have it too.
    if (this.#hasGap && this.#isMeasuring) await this.#run("fill", () => this.#fillGaps());
    const isSettled = steadyNow() - this.#startedAt >= settleMs;
    if (isSettled && !history.hasUsage(now()) && (capacity().space?.writableBytes ?? null) !== null) {
      await this.#run("survey", () => this.#measureUsage());
    }
    if (this.#hasNews || steadyNow() - this.#savedAt >= idleSaveMs) this.save();
  }

  async traffic(range: TrafficRange): Promise<TrafficTrend> {
    const { history, now } = this.#deps;
    await briefly([this.#renew("traffic", () => this.#measureTraffic(false)), this.#fillIfNeeded()]);
    return trafficReport(history.traffic[range], now());
  }

  async usage(range: UsageRange, scope: "cluster" | "all"): Promise<UsageTrend> {
    const { history, now } = this.#deps;
    const isAll = scope === "all";
    await briefly([this.#fillIfNeeded(), isAll && this.#renew("survey", () => this.#measureUsage())]);
    const report = usageReport(this.#usageFacts(), history.usage[range].intervals(now()));
    if (isAll) return { ...report, measuring: this.#running.has("survey") };
    return {
      times: report.times,
      items: report.items.slice(0, 1),
      omitted: 0,
      unmeasured: [],
      measuring: false,
    };
  }

  records(): TrendRecords {
    return this.#deps.history.records(this.#deps.now());
  }

  /** Never throws. What could not be saved, as on a full disk, stays in memory for the next attempt. */
  save(): void {
    const { history, steadyNow, log } = this.#deps;
    try {
      history.save();
      this.#savedAt = steadyNow();
      this.#hasNews = false;
    } catch (error) {
      log.debug({ error: messageOf(error) }, "could not store the history of traffic and usage");
    }
  }

  /** Resolves when no measurement is running. */
  async idle(): Promise<void> {
    await Promise.all(this.#running.values());
  }

  async #measureTraffic(mayAssumeIdle: boolean): Promise<void> {
    const { meter, history, now } = this.#deps;
    const measured = await meter.measure(mayAssumeIdle);
    this.#isMeasuring = measured !== null;
    if (measured === null) {
      this.#hasGap = true;
      return;
    }
    const hasPrevious = history.traffic.hour.get(measured.at - 60_000) !== undefined;
    // A measurement without a predecessor follows a gap, or a step of the clock.
    this.#hasGap ||= !hasPrevious && history.traffic.hour.get(measured.at) === undefined;
    this.#hasNews ||= measured.readBytes + measured.writeBytes > 0;
    history.addTraffic(measured, now());
  }

  async #measureUsage(): Promise<void> {
    const { survey, history } = this.#deps;
    this.#survey = await survey();
    const record = usageRecordOf(this.#usageFacts());
    if (Object.keys(record.bytes).length === 0) return;
    this.#hasNews ||= !history.hasUsage(record.at);
    history.addUsage(record);
  }

  #fillIfNeeded(): Promise<void> | false {
    // In a large cluster, a member that is not a voter gets no ticks and records nothing by itself.
    const isRecording = this.#deps.steadyNow() - this.#tickedAt < 150_000;
    return (this.#hasGap || !isRecording) && this.#renew("fill", () => this.#fillGaps());
  }

  async #fillGaps(): Promise<void> {
    const { otherRecords, history, now } = this.#deps;
    this.#hasGap = false;
    for (const records of await otherRecords()) {
      if (records === null) this.#hasGap = true;
      else history.merge(records, now());
    }
  }

  #usageFacts(): UsageFacts {
    const { capacity, history } = this.#deps;
    const now = this.#deps.now();
    return { capacity: capacity(), survey: this.#survey, recent: history.usage.month.records(now), now };
  }

  #renew(task: Task, work: () => Promise<void>): Promise<void> | false {
    const ageMs = this.#deps.steadyNow() - (this.#endedAt.get(task) ?? -Infinity);
    return ageMs >= freshMs[task] && this.#run(task, work);
  }

  /** Joins the task if it is running already. Never rejects. */
  #run(task: Task, work: () => Promise<void>): Promise<void> {
    const { log, steadyNow } = this.#deps;
    const running =
      this.#running.get(task) ??
      work()
        .catch((error: unknown) =>
          log.debug({ task, error: messageOf(error) }, "could not update the trends"),
        )
        .finally(() => {
          this.#running.delete(task);
          this.#endedAt.set(task, steadyNow());
        });
    this.#running.set(task, running);
    return running;
  }
}

async function briefly(tasks: readonly (Promise<void> | false)[]): Promise<void> {
  await Promise.race([Promise.all(tasks), delay(patienceMs, undefined, { ref: false })]);
}

function trafficReport(ring: Ring<TrafficRecord>, now: number): TrafficTrend {
  const intervals = ring.intervals(now);
  const series = (value: (record: TrafficRecord) => number | null): (number | null)[] =>
    intervals.map(({ record }) => (record === undefined || record.seconds === 0 ? null : value(record)));
  return {
    stepSeconds: ring.shape.stepMs / 1000,
    times: intervals.map(({ start }) => start / 1000),
    observedSeconds: intervals.map(({ record }) => Math.round((record?.seconds ?? 0) * 10) / 10),
    readBytesPerSecond: series(({ readBytes, seconds }) => Math.round(readBytes / seconds)),
    writeBytesPerSecond: series(({ writeBytes, seconds }) => Math.round(writeBytes / seconds)),
    readLatencyMs: series(({ readSeconds, reads }) => meanMs(readSeconds, reads)),
    writeLatencyMs: series(({ writeSeconds, writes }) => meanMs(writeSeconds, writes)),
  };
}

function meanMs(seconds: number, requests: number): number | null {
  return requests === 0 ? null : Math.round((seconds / requests) * 100_000) / 100;
}
