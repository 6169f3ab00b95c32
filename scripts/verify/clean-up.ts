// Removes all that the run of one test file has left behind: clean-up.ts RUN_DIRECTORY
// The program first waits for the end of its standard input. The runner holds that pipe, so the clean-up also happens
// when the runner is killed.
import { existsSync, readFileSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { takeLock } from "../lab/lab-lock.ts";
import { checkout } from "../lab/layout.ts";
import { signal, startTime } from "../lab/processes.ts";
import { run } from "../lab/run.ts";
import { removeGroup } from "./control-group.ts";

/** The files in a run's directory. */
export const runFiles = (directory: string) => ({
  output: join(directory, "output.log"),
  process: join(directory, "process.json"),
  /** The directory of each lab that the run has created, one in each line. */
  labs: join(directory, "labs"),
});

export interface RunProcess {
  /** The test's first process, which leads a process group. */
  readonly pid: number;
  readonly startTime: string | undefined;
  readonly bootId: string;
  readonly controlGroup: string | null;
}

export const bootId = (): string => readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();

/** The package trials remove their machines and trees when they receive SIGTERM. */
const graceMs = 20_000;

/** Stops the processes of a run, takes its labs down, and deletes its directory. It may be repeated. */
export async function cleanUp(directory: string): Promise<void> {
  const files = runFiles(directory);
  const read = (path: string): string => (existsSync(path) ? readFileSync(path, "utf8") : "");
  const lock = await takeLock(`${directory}.lock`, 600);
  try {
    const recorded = read(files.process);
    const test = recorded === "" ? null : (JSON.parse(recorded) as RunProcess);
    const isOfThisBoot = test?.bootId === bootId();
    if (isOfThisBoot) await stop(test);
    try {
      for (const lab of new Set(read(files.labs).split("\n"))) {
        if (!existsSync(lab)) continue;
        const down = [join(checkout, "scripts/lab.sh"), "down", "--name", basename(lab)];
        await run("env", [`MICROCEPH_LAB_ROOT=${dirname(lab)}`, "sh", ...down], { deadlineMs: 300_000 });
      }
    } finally {
      // The group is killed last, because a lab finds the loop device of a faulty disk only while its server runs.
      if (isOfThisBoot && test.controlGroup !== null) await removeGroup(test.controlGroup);
    }
    rmSync(directory, { recursive: true, force: true });
  } finally {
    lock.release({ remove: true });
  }
}

async function stop(test: RunProcess): Promise<void> {
  const isAlive = (): boolean => test.startTime !== undefined && startTime(test.pid) === test.startTime;
  // The process ID may belong to another program by now, so the group gets signals only if its leader is still ours.
  if (isAlive()) {
    signal(-test.pid, "SIGTERM");
    const deadline = performance.now() + graceMs;
    while (isAlive() && performance.now() < deadline) await delay(100);
    signal(-test.pid, "SIGKILL");
  }
}

if (import.meta.main) {
  const [directory] = process.argv.slice(2);
  await text(process.stdin);
  if (directory !== undefined) await cleanUp(directory);
}
