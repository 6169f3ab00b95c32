// This node's processor and memory use. Nothing is recorded: each request takes one short sample.
import { readdir, readFile } from "node:fs/promises";
import { cpus, freemem, totalmem } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { ifProcessVisible } from "#process/process-status.ts";
import type { NodeLoad } from "./contract.ts";

const sampleMs = 1_000;
const listedPrograms = 3;
/** The unit of the times in /proc/PID/stat (USER_HZ). */
const tickMs = 10;

export interface LoadSample {
  /** The sums over all cores. */
  readonly totalMs: number;
  readonly idleMs: number;
  /** The text of /proc/PID/stat of each visible process. */
  readonly processes: readonly string[];
}

export async function nodeLoad(signal: AbortSignal): Promise<NodeLoad> {
  const before = await sample();
  await delay(sampleMs, undefined, { signal });
  return {
    cores: cpus().length,
    ...processorUse(before, await sample()),
    memoryBytes: totalmem(),
    usedMemoryBytes: totalmem() - freemem(),
  };
}

async function sample(): Promise<LoadSample> {
  const times = cpus().map((core) => core.times);
  const processes: string[] = [];
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name)))
    processes.push((await ifProcessVisible(readFile(`/proc/${pid}/stat`, "utf8"))) ?? "");
  return {
    totalMs: times.flatMap((core) => Object.values(core)).reduce((sum, ms) => sum + ms, 0),
    idleMs: times.reduce((sum, { idle }) => sum + idle, 0),
    processes,
  };
}

export function processorUse(
  before: LoadSample,
  after: LoadSample,
): Pick<NodeLoad, "cpuPercent" | "busiest"> {
  const totalMs = after.totalMs - before.totalMs;
  if (totalMs <= 0) return { cpuPercent: null, busiest: [] };
  const percentOf = (ms: number): number => Math.min(100, Math.round((100 * ms) / totalMs));
  const earlier = processTimes(before);
  const byProgram = new Map<string, number>();
  for (const [pid, { program, ms }] of processTimes(after))
    byProgram.set(program, (byProgram.get(program) ?? 0) + ms - (earlier.get(pid)?.ms ?? 0));
  const busiest = [...byProgram]
    .sort(([, a], [, b]) => b - a)
    .slice(0, listedPrograms)
    .map(([program, ms]) => ({ program, cpuPercent: percentOf(ms) }))
    .filter(({ cpuPercent }) => cpuPercent > 0);
  return { cpuPercent: percentOf(totalMs - (after.idleMs - before.idleMs)), busiest };
}

/** By process ID. The fields 14 and 15 are the times in user mode and in kernel mode (proc_pid_stat(5)). */
function processTimes({ processes }: LoadSample): Map<string, { program: string; ms: number }> {
  const entries = processes.flatMap((text) => {
    const [, pid, program = "", user, kernel] = /^(\d+) \((.*)\) (?:\S+ ){11}(\d+) (\d+) /s.exec(text) ?? [];
    if (pid === undefined) return [];
    // This process is named after Node.js, and Samba appends the client's address to the name of each process.
    const name = Number(pid) === process.pid ? "microcephd" : program.replace(/(?<=.)\[.*/, "");
    return [[pid, { program: name, ms: (Number(user) + Number(kernel)) * tickMs }] as const];
  });
  return new Map(entries);
}
