import { describe, expect, it } from "vitest";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { CrashLoops } from "#node/member/facts/crash-loops.ts";

interface Attempt {
  readonly seconds: number;
  /** The second from which the daemon serves; by default it never does. */
  readonly servesAt?: number;
  readonly error?: string;
}

/** Plays the attempts as a supervisor does, and returns each change of the report. The last attempt does not end. */
async function changes(unit: string, attempts: readonly Attempt[]) {
  let [now, serves, error, delay] = [0, false, "", 1];
  const loops = new CrashLoops({ lastError: async () => error, serves: async () => serves });
  const seen: { text: string; attempt: number; second: number }[] = [];
  for (const [restarts, attempt] of attempts.entries()) {
    const play = async (state: UnitStatus["state"], reason: string, seconds: number): Promise<void> => {
      const status = { unit, state, reason, restarts, since: now, pid: 2, supervisorPid: 1, lastExit: 1 };
      for (let second = 0; second < seconds; second += 1, now += 1000) {
        serves = second >= (attempt.servesAt ?? Infinity);
        const report = (await loops.note([status], now)).get(unit);
        const text = report?.state === "waiting" ? `${report.reason}: ${report.lastError}` : "running";
        if (text !== seen.at(-1)?.text) seen.push({ text, attempt: restarts, second });
      }
    };
    await play("running", "ended with status 1, then started again", attempt.seconds);
    if (restarts === attempts.length - 1) break;
    error = attempt.error ?? `2026-11-22T10:${restarts}:00.1 bdev(0x55a${restarts}) read failed at ${now}`;
    delay = attempt.seconds >= 60 ? 1 : Math.min(2 * delay, 30);
    await play("waiting", `ended with status 1; starts again in ${delay}.000 s`, delay);
  }
  return seen;
}

const healthy: Attempt = { seconds: 100, servesAt: 0 };
const times = (count: number, attempt: (n: number) => Attempt): Attempt[] =>
  Array.from({ length: count }, (_, n) => attempt(n));

describe.each(["osd.1", "mon.n1", "rgw.n1"])("%s", (unit) => {
  it.each<[string, (n: number) => Attempt]>([
    ["exits at once", () => ({ seconds: 1 })],
    ["exits after a timeout", (n) => ({ seconds: 300 + (n % 3) })],
    ["serves briefly and crashes", () => ({ seconds: 20, servesAt: 5 })],
    ["alternates between two errors", (n) => ({ seconds: 1, error: n % 2 ? "bad crc" : "bad label" })],
  ])("keeps one report while it %s", async (_, attempt) => {
    const last = (await changes(unit, [healthy, ...times(20, attempt)])).at(-1);
    expect(last?.text).toMatch(/^ended with status 1: \S/);
    expect(last?.attempt).toBeLessThanOrEqual(5);
  });

  it("is not reported for single exits that it recovers from at once", async () => {
    expect(
      await changes(
        unit,
        times(5, () => healthy),
      ),
    ).toHaveLength(1);
  });

  it("is reported as running soon after it has recovered from long attempts", async () => {
    const seen = await changes(unit, [...times(5, () => ({ seconds: 300 })), { seconds: 99, servesAt: 4 }]);
    expect(seen.at(-1)).toEqual({ text: "running", attempt: 5, second: unit === "osd.1" ? 4 : 10 });
  });
});

it("reports a new cause at once, and an earlier cause once it has returned for good", async () => {
  const errors = ["denied", "denied", "denied", "bad label", "denied", "denied", "denied", "denied"];
  const seen = await changes(
    "osd.1",
    errors.map((error) => ({ seconds: 1, error })),
  );
  expect(seen.slice(-2)).toMatchObject([
    { text: "ended with status 1: bad label", attempt: 3 },
    { text: "ended with status 1: denied", attempt: 6 },
  ]);
});

it.each([
  [137, "killed by signal 9"],
  [128, "ended with status 128"],
  [null, "ended; its exit status is not known"],
])("describes the exit status %s without reading the supervisor's sentence", async (lastExit, reason) => {
  const loops = new CrashLoops({ lastError: async () => null, serves: async () => false });
  const unit = {
    unit: "osd.1",
    reason: "reworded",
    restarts: 2,
    since: 0,
    pid: null,
    supervisorPid: 1,
    lastExit,
  };
  const reports = await loops.note([{ ...unit, state: "waiting" }], 0);
  expect(reports.get("osd.1")).toMatchObject({ reason, lastExit });
});
