import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync } from "node:fs";
import { basename, join } from "node:path";
import { writeFileAtomic } from "#files/atomic-file.ts";
import { LabError } from "../lab/lab-error.ts";
import { startTime } from "../lab/processes.ts";
import { bootId, type RunProcess, runFiles } from "./clean-up.ts";
import { cpuSecondsOf, enterGroup, groupPath } from "./control-group.ts";

/** With these variables a test would run something other than the checkout's code. */
const overrides = [
  "MICROCEPH_LAB_DAEMON",
  "MICROCEPH_LAB_CEPH_CONFIG",
  "MICROCEPH_TRIAL_DEB",
  "MICROCEPH_TRIAL_SNAP",
];
/** Every test has a timeout of its own. This one ends a runner that hangs. */
const timeoutMs = 3 * 3_600_000;

export interface Ended {
  /** Null if the run was killed or has timed out. */
  readonly exitCode: number | null;
  readonly seconds: number;
  readonly cpuSeconds: number | null;
}

/** The run of one test file. Disposing of it stops its processes, takes its labs down and deletes its output. */
export class FileRun {
  /** The path of the run's standard output and standard error. */
  readonly output: string;
  readonly #directory: string;
  readonly #cleaner;
  readonly #cleaned: Promise<unknown[]>;

  /** @param runs the directory in which the run creates its own directory */
  constructor(runs: string) {
    this.#directory = mkdtempSync(join(runs, "run-"));
    this.output = runFiles(this.#directory).output;
    const args = [join(import.meta.dirname, "clean-up.ts"), this.#directory];
    this.#cleaner = spawn(process.execPath, args, { stdio: ["pipe", "ignore", "inherit"], detached: true });
    this.#cleaned = once(this.#cleaner, "exit");
  }

  /** Runs a shell script until it ends. Rejects when `signal` aborts. */
  async run(
    command: readonly string[],
    cwd: string,
    signal: AbortSignal,
    environment: Readonly<Record<string, string>> = {},
  ): Promise<Ended> {
    const files = runFiles(this.#directory);
    const inherited = Object.entries(process.env).filter(
      ([name]) => !overrides.includes(name) && !name.endsWith("_SEED"),
    );
    const env = {
      ...Object.fromEntries(inherited),
      ...environment,
      NO_COLOR: "1",
      MICROCEPH_LAB_LIST: files.labs,
    };
    const log = openSync(files.output, "w");
    // The script waits for a line, so that it starts nothing before the clean-up can find it.
    const child = spawn("sh", ["-c", 'read -r _ && exec sh "$@" </dev/null', "sh", ...command], {
      cwd,
      env,
      stdio: ["pipe", log, log],
      detached: true,
    });
    closeSync(log);
    await once(child, "spawn");
    const pid = child.pid ?? 0;
    const controlGroup = groupPath(`microceph-verify-${basename(this.#directory)}`);
    const record: RunProcess = { pid, startTime: startTime(pid), bootId: bootId(), controlGroup };
    await writeFileAtomic(files.process, JSON.stringify(record));
    const isMeasured = controlGroup !== null && enterGroup(controlGroup, pid);
    const began = performance.now();
    child.stdin?.end("\n");
    const limited = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    const [exitCode = null] = (await once(child, "exit", { signal: limited }).catch(() => [])) as number[];
    signal.throwIfAborted();
    const seconds = Math.round((performance.now() - began) / 1000);
    return { exitCode, seconds, cpuSeconds: isMeasured ? cpuSecondsOf(controlGroup) : null };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#cleaner.stdin.end();
    const [code] = await this.#cleaned;
    if (code === 0) return;
    throw new LabError(
      "PROGRAM_FAILED",
      `the labs of ${this.#directory} could not be taken down; the next run tries again`,
    );
  }
}
