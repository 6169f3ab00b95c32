// Many real daemons without disks on one machine, where each behaves like a very slow host.
import { mkdtempDisposableSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "#errors/microceph-error.ts";
import { LabError } from "#scripts/lab/lab-error.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Crowd, type Work } from "#test/lab/support/crowd.ts";
import { configWithDefaultTimers } from "#test/lab/support/default-timers.ts";
import { Lab } from "#test/lab/support/lab.ts";
import type { Bench, Comparison } from "./bench.ts";
import { median } from "./figures.ts";

const founders = 3;
const joinTogether = 4;
const aimSeconds = 600;
/** The most processor time that a member may use at rest, as a multiple of its use among the founders alone. */
const restAim = 1.5;
/** A run that has missed its aim continues for a while, and then reports what it has measured. */
const giveUpMs = 15 * 60_000;
const progressMs = 15_000;
/** The daemon ends its set-up phase 30 s after the last decision, and then collects its garbage. */
const settleMs = 45_000;
const restMs = 60_000;

type Say = (line: string) => void;

function sizeOf(text = "36"): number {
  const size = Number(text);
  if (Number.isInteger(size) && size > founders && size <= 64) return size;
  throw new LabError("USAGE", `MICROCEPH_BENCH_MEMBERS takes a whole number from 4 to 64, not "${text}"`);
}

/** Starts the daemons in groups. Returns the seconds until every member saw all others alive, or Infinity. */
async function grow(crowd: Crowd, names: readonly string[], say: Say, signal: AbortSignal): Promise<number> {
  const begin = performance.now();
  const seconds = (): number => (performance.now() - begin) / 1000;
  while (crowd.names.length < names.length) {
    const members = [...crowd.names];
    const before = await crowd.work(members);
    const group = names.slice(members.length, members.length + joinTogether);
    await crowd.start(group);
    let reportedAt = performance.now();
    for (let lagging = await crowd.lagging(); lagging !== undefined; lagging = await crowd.lagging()) {
      if (signal.aborted || performance.now() - begin > giveUpMs) return Number.POSITIVE_INFINITY;
      if (performance.now() - reportedAt > progressMs) {
        reportedAt = performance.now();
        say(`${seconds().toFixed(0)} s: ${lagging}`);
      }
      await crowd.restartExited().catch((error) => say(messageOf(error)));
      await delay(2_000);
    }
    const cost = costText(before, await crowd.work(members), group.length);
    say(
      `${seconds().toFixed(0)} s: ${crowd.names.length} members. Each join cost the median member ${cost}.`,
    );
  }
  return seconds();
}

function increases(before: Map<string, Work>, after: Map<string, Work>, key: keyof Work): number[] {
  return [...after].flatMap(([name, work]) => {
    const first = before.get(name)?.[key];
    return first === undefined || work[key] < first ? [] : [work[key] - first];
  });
}

function costText(before: Map<string, Work>, after: Map<string, Work>, divisor: number): string {
  const each = (key: keyof Work): number => median(increases(before, after, key)) / divisor;
  return `${each("seconds").toFixed(2)} s, ${each("gossip").toFixed(0)} gossip messages and ${each("requests").toFixed(0)} requests`;
}

async function found(lab: Lab, names: readonly string[]): Promise<Crowd> {
  const crowd = new Crowd(lab);
  await crowd.start(names.slice(0, founders));
  await new LabCluster(lab).seated("n1", founders);
  return crowd;
}

/** The small cluster rests in the same minute as the large one, so that both see the same load. */
async function measure(lab: Lab, smallLab: Lab, names: readonly string[], say: Say, signal: AbortSignal) {
  const [crowd, small] = await Promise.all([found(lab, names), found(smallLab, names)]);
  await crowd.markStart();
  say(`${founders} members have formed the cluster`);
  const joinSeconds = await grow(crowd, names, say, signal);
  say(`Joining took ${joinSeconds.toFixed(0)} s. The members now rest for ${(settleMs + restMs) / 1000} s.`);
  const wait = (ms: number): Promise<void> => delay(ms, undefined, { signal }).catch(() => undefined);
  await wait(settleMs);
  const work = () => Promise.all([crowd.work(crowd.names), small.work(small.names)]);
  const [before, smallBefore] = await work();
  await wait(restMs);
  const [after, smallAfter] = await work();
  say(`A minute at rest cost the median member ${costText(before, after, 1)}.`);
  say(`Among ${founders}, it cost ${costText(smallBefore, smallAfter, 1)}.`);
  say(`The load average of that minute was ${loadavg()[0]?.toFixed(1)}.`);
  await crowd.restartExited().catch((error) => say(messageOf(error)));
  const troubles = await crowd.troubles();
  for (const failure of troubles.failures.slice(0, 100)) say(failure);
  if (troubles.exits > 0) say(lab.logs(10));
  const rest = increases(before, after, "seconds");
  return { joinSeconds, rest, smallRest: increases(smallBefore, smallAfter, "seconds"), ...troubles };
}

type Result = Awaited<ReturnType<typeof measure>>;

export const bench: Bench = {
  name: "members",
  about:
    "36 daemons (or MICROCEPH_BENCH_MEMBERS) join, four at a time, and then rest beside a cluster of three",
  runs: 1,
  warmUps: 0,
  async open(say) {
    const size = sizeOf(process.env.MICROCEPH_BENCH_MEMBERS);
    const names = Array.from({ length: size }, (_, index) => `n${index + 1}`);
    const directory = mkdtempDisposableSync(join(tmpdir(), "bench-members-"));
    // The lab's own settings shorten the monitors' leases, which would cause elections that no owner sees.
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDefaultTimers(directory.path);
    const lab = await Lab.up("bench-members", { nodes: size, bare: true, expect: founders });
    const smallLab = await Lab.up("bench-three", { nodes: founders, bare: true, expect: founders }).catch(
      async (error: unknown) => {
        await lab.down();
        throw error;
      },
    );
    let run: Promise<Result> | undefined;
    const result = (signal: AbortSignal): Promise<Result> => {
      run ??= measure(lab, smallLab, names, say, signal);
      return run;
    };
    const figure = (
      title: string,
      unit: string,
      pick: (result: Result) => number,
      absoluteAim?: number,
    ): Comparison => ({
      title: `${size} members, ${title}`,
      unit,
      reference: "",
      ...(absoluteAim !== undefined && { absoluteAim }),
      ours: async (signal) => pick(await result(signal)),
    });
    const atRest = (which: string, pick: (seconds: number[]) => number): Comparison => ({
      ...figure(`${which} daemon at rest`, "s/min", ({ rest }) => pick(rest)),
      reference: `the same among ${founders}`,
      aim: restAim,
      theirs: async (signal) => pick((await result(signal)).smallRest),
    });
    return {
      comparisons: [
        figure("time to join", "s", ({ joinSeconds }) => joinSeconds, aimSeconds),
        figure("exits of a daemon", "times", ({ exits }) => exits, 0),
        figure("working members marked as failed", "times", ({ failures }) => failures.length, 0),
        figure("changes of leader", "times", ({ leaderChanges }) => leaderChanges, 0),
        figure("working members suspected", "times", ({ suspicions }) => suspicions),
        figure("members whose events could not be read", "members", ({ unread }) => unread, 0),
        atRest("median", median),
        atRest("busiest", (seconds) => Math.max(...seconds)),
      ],
      dispose: () =>
        Promise.all([lab.down(), smallLab.down()])
          .then(() => undefined)
          .finally(directory.remove),
    };
  },
};
