// What an idle cluster with a share writes to its disks, beside the same cluster with microcephd stopped.
import { setTimeout as delay } from "node:timers/promises";
import { longTickMs } from "#ceph/command/manager-report.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import {
  blockCounters,
  managerTick,
  type RestingCluster,
  restingCluster,
  restMeter,
} from "#test/lab/support/resting-cluster.ts";
import type { Bench, Comparison } from "./bench.ts";

/** The monitors write the key that announces the long tick, and its log entries, within this time. */
const settleMs = 20_000;
/** This is also the longest rest that can be measured. */
const windowSeconds = Number(process.env.REST_SECONDS ?? 120);
const perDay = 86_400 / windowSeconds;

const units = {
  "system disk, written": "GB/day",
  "system disk, flushes": "1000/day",
  "data disk, written": "GB/day",
  "data disk, flushes": "1000/day",
  "data disk, longest rest": "s",
};
type HostFigures = Record<keyof typeof units, number>;
type Figures = ReadonlyMap<string, HostFigures>;

async function measureHost(
  { data, system }: RestingCluster["disks"][number],
  signal: AbortSignal,
): Promise<HostFigures> {
  const [dataBefore, systemBefore, rest] = [blockCounters(data), blockCounters(system), restMeter(data)];
  let longest = 0;
  for (const end = performance.now() + windowSeconds * 1000; performance.now() < end;) {
    await delay(1000, undefined, { signal });
    longest = Math.max(longest, rest());
  }
  const [dataAfter, systemAfter] = [blockCounters(data), blockCounters(system)];
  return {
    "system disk, written": ((systemAfter.bytes - systemBefore.bytes) * perDay) / 1e9,
    "system disk, flushes": ((systemAfter.flushes - systemBefore.flushes) * perDay) / 1e3,
    "data disk, written": ((dataAfter.bytes - dataBefore.bytes) * perDay) / 1e9,
    "data disk, flushes": ((dataAfter.flushes - dataBefore.flushes) * perDay) / 1e3,
    "data disk, longest rest": longest,
  };
}

async function measureBoth(signal: AbortSignal): Promise<{ ours: Figures; theirs: Figures }> {
  await using stack = new AsyncDisposableStack();
  const { lab, cluster, disks } = await restingCluster("bench-rest-disks", stack);
  const measure = async (): Promise<Figures> =>
    new Map(await Promise.all(disks.map(async (one) => [one.node, await measureHost(one, signal)] as const)));
  const { active_name: manager } = await cluster.cephJson<{ active_name: string }>("n1", "mgr", "stat");
  const isResting = async (): Promise<boolean> => (await managerTick(lab, manager)) * 1000 === longTickMs;
  await lab.waitFor("the manager's long tick", isResting, { ...minutes(5), everyMs: 5000 });
  await delay(settleMs, undefined, { signal });
  const ours = await measure();
  if (!(await isResting())) throw new Error("the cluster stopped resting during the measurement");
  await Promise.all(trio.map((node) => lab.kill(node, "daemon")));
  await cluster.ceph("n1", "tell", "mgr", "config", "unset", "mgr_tick_period");
  await delay(10_000, undefined, { signal });
  return { ours, theirs: await measure() };
}

/** The first turn measures everything once, in a cluster of its own, because an S3 gateway lets no disk rest. */
export function diskComparisons(): Comparison[] {
  let measured: ReturnType<typeof measureBoth> | undefined;
  return Object.entries(units).flatMap(([name, unit]) =>
    trio.map((node): Comparison => {
      const figure = (side: "ours" | "theirs") => async (signal: AbortSignal) => {
        measured ??= measureBoth(signal);
        return (await measured)[side].get(node)?.[name as keyof HostFigures] ?? Number.NaN;
      };
      const reference = "Ceph with microcephd stopped";
      return {
        title: `with a share: ${node}, ${name}`,
        unit,
        reference,
        ours: figure("ours"),
        theirs: figure("theirs"),
      };
    }),
  );
}

export const bench: Bench = {
  name: "rest-disks",
  about: "the part of `rest` that counts what an idle cluster with a share writes to each disk",
  runs: 1,
  warmUps: 0,
  open: async () => ({ comparisons: diskComparisons(), dispose: async () => undefined }),
};
