import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { slowDiskConditions } from "#features/cluster/services/system-disk/slow-conditions.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { MemberNews } from "#node/member/network/member-news.ts";
import { pythonFinds } from "#process/program-environment.ts";
import { pythonDirectory } from "#python/task.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { healthyStatus } from "../../../api/stub-operations.ts";

/** `changes` runs the probes in virtual time, and returns the times at which the disk became slow or calm. */
const simulation = `
import json, random
import microceph_tasks.host.disk_guard as module
random.seed(1)
def changes(flush, seconds=300, lateness=lambda: 0):
    slowness, found, now, start, end = module.Slowness(), [], 0, None, -2 * random.random()
    while now < seconds:
        is_hurried, before, done = slowness.wants_burst(now), now, []
        now += module.TICK_SECONDS + lateness()
        while True:
            if start is None:
                due = max(before, end + (module.BURST_INTERVAL_SECONDS if is_hurried else module.PROBE_INTERVAL_SECONDS))
                if due > now:
                    break
                start, end = due, due + flush(due)
            if end > now:
                break
            done.append((start, end))
            start = None
        slowness.tick(now, done)
        if bool(slowness.flush_ms) != len(found) % 2:
            found.append(now)
    return found
def worn(flushes):
    return lambda _: sum(random.uniform(0.1, 1.5) if random.random() < 0.3 else 0.002 for _ in range(flushes))
`;

async function python(script: string): Promise<unknown> {
  const env = { PATH: process.env.PATH, ...pythonFinds(pythonDirectory) };
  return JSON.parse((await promisify(execFile)("python3", ["-c", simulation + script], { env })).stdout);
}

it("soon detects a disk with slow flushes, also if nothing else writes to it", async () => {
  const [shared, idle] = (await python(`
runs = [(worn(3), 12), (worn(1), 30)]
print([sum(bool(changes(*run)) for _ in range(200)) / 200 for run in runs])`)) as number[];
  expect(shared).toBeGreaterThan(0.9);
  expect(idle).toBeGreaterThan(0.9);
});

it("stays slow until a minute after the last slow flush", async () => {
  const found = await python("print(changes(lambda at: worn(3)(at) if at < 600 else 0.002, 900))");
  expect(found).toEqual([expect.any(Number), expect.toSatisfy((at: number) => at > 645 && at < 665)]);
});

it("does not take a sound disk, a spin-up or a starved host for a slow disk", async () => {
  const found = await python(`
print(json.dumps({
    "hard disk": changes(lambda _: random.uniform(0.01, 0.3)),
    "spin-up": changes(lambda at: 9 if at < 5 else 0.02),
    "short of CPU": changes(lambda _: random.uniform(0, 2), lateness=lambda: random.uniform(0, 1)),
}))`);
  expect(found).toEqual({ "hard disk": [], "spin-up": [], "short of CPU": [] });
});

it("never counts a busy SSD or a sluggish spin-up as slow for long enough to warn", async () => {
  const longestSeconds = await python(`
busy = lambda _: 1 if random.random() < 0.005 else random.expovariate(20)
sluggish = lambda at: 9 if at < 5 else 0.7 if at < 12 else 0.02
runs = [changes(flush, 3600) + [3600] for flush in (busy, sluggish)]
print(max([end - start for run in runs for start, end in zip(run[::2], run[1::2])], default=0))`);
  expect(longestSeconds).toBeLessThan(300);
});

it("adds few writes to a disk that is often suspect but never slow, and still detects its decline", async () => {
  const [card, hardDisk, declined] = (await python(`
def probes_per_second(flush):
    starts = []
    changes(lambda at: starts.append(at) or flush(), 7200)
    return len(starts) / 7200
card = lambda: 0.3 if random.random() < 0.05 else 0.01
declined = changes(lambda at: card() if at < 1000 else worn(3)(at), 1120)
print([probes_per_second(card), probes_per_second(lambda: random.uniform(0.01, 0.3)), len(declined)])`)) as number[];
  expect(card).toBeLessThan(1.2);
  expect(hardDisk).toBeLessThan(1.2);
  expect(declined).toBe(1);
});

it("reports a slow disk to microcephd only, and keeps the port closed", async () => {
  const found = await python(`
lines, sleep = [], module.time.sleep
module.SLOW_FLUSH_SECONDS = module.SUSPECT_FLUSH_SECONDS = module.SLOW_TOTAL_SECONDS = 0.01
module.os.fdatasync = lambda _: sleep(0.02)
module.tell_microcephd = lambda flushMs: lines.append(f"slow: {flushMs}") or True
guard = module.Guard(module.tempfile.gettempdir(), 0)
module.threading.Thread(target=guard.probe.run, daemon=True).start()
while not lines:
    sleep(0.01)
    guard.report_slowness()
guard.report_slowness()
guard.report()
print(json.dumps([lines, guard.listener, guard.verdict.is_imminent]))`);
  expect(found).toEqual([[expect.stringMatching(/^slow: [1-9]\d+$/)], null, false]);
});

it("gossips a slow disk and its end, and answers polls with its age", () => {
  let now = 0;
  const newsOf = (self: string, send: (body: Json) => void): MemberNews =>
    new MemberNews(
      partialMember({
        self,
        deps: { steadyNow: () => now, log: { info: () => undefined, warn: () => undefined } },
        mesh: { publish: async (_, body) => void send(body) },
        ...{ voter: {}, lobby: { answer: () => [] }, relay: { head: 0 } },
      }),
    );
  const n1 = "n1" as PeerId;
  const other = newsOf("n2", () => undefined);
  const slow = newsOf(n1, (body) => other.eventHeard(n1, body));
  slow.reportSlowDisk(900);
  now = 7_000;
  expect(other.slowDisks.of(n1)).toEqual({ flushMs: 900, seconds: 7 });
  expect(slow.own()).toMatchObject({ slowDisk: { flushMs: 900, seconds: 7 } });
  slow.reportSlowDisk(null);
  expect(other.slowDisks.of(n1)).toBeNull();
});

it.each([
  [true, [], 300, 1],
  [false, ["mon"], 300, 1],
  [false, ["osd"], 300, 0],
  [true, ["mon"], 299, 0],
])(
  "warns only of a lasting slow disk of a voter or monitor: %s %j %i s",
  (voter, services, seconds, count) => {
    const members = healthyStatus()
      .members.slice(0, 1)
      .map((one) => ({ ...one, name: "n1", voter, services, slowSystemDisk: { flushMs: 1240, seconds } }));
    expect(slowDiskConditions(members).map(({ text }) => text)).toEqual(
      Array(count).fill(
        expect.stringMatching(/disk of n1 is slow.*1\.2 seconds.*Nothing is lost.*minutes.*replace/),
      ),
    );
  },
);
