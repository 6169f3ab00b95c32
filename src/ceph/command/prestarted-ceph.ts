import { CephProcess } from "./ceph-process.ts";

/**
 * A `ceph` process that is started before it is needed. It loads its Python modules, which takes a quarter of a second
 * of CPU time, and then waits for one line of input (sitecustomize.py). The process is killed unless a caller claims it
 * with `take` in time.
 */
export class PrestartedCeph {
  #waiting: { readonly process: CephProcess; readonly line: string; readonly timer: NodeJS.Timeout } | null =
    null;

  /** Starts a process, unless one is already waiting. The process is killed after `keepMs` milliseconds. */
  start(
    argv: readonly [string, ...string[]],
    { maxBytes, keepMs }: { maxBytes: number; keepMs: number },
  ): void {
    if (this.#waiting !== null) return;
    const process = new CephProcess(argv, maxBytes, { MICROCEPH_CEPH_AHEAD: "1" });
    const timer = setTimeout(() => this.stop(), keepMs);
    timer.unref();
    this.#waiting = { process, line: JSON.stringify(argv), timer };
  }

  /**
   * Takes the waiting process if it was started with these arguments. It then continues like a newly started
   * `ceph`.
   */
  take(argv: readonly [string, ...string[]]): CephProcess | undefined {
    const { process, line, timer } = this.#waiting ?? {};
    if (process === undefined || process.ended !== null || line !== JSON.stringify(argv)) return undefined;
    clearTimeout(timer);
    this.#waiting = null;
    process.write("\n");
    return process;
  }

  stop(): void {
    clearTimeout(this.#waiting?.timer);
    this.#waiting?.process.kill();
    this.#waiting = null;
  }
}
