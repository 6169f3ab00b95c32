import { readFile } from "node:fs/promises";
import { join } from "node:path";

/** A disk that has worked within this time has not spun down yet, unless its timer is unusually short. */
const recentMs = 150_000;

/**
 * Tells from the kernel's counters whether a disk can be queried without waking it. smartctl's own check is not
 * enough: smartctl(8) ignores `--nocheck` if a USB bridge cannot report the power mode, and may wake a disk while it
 * detects the device type.
 */
export class DiskActivity {
  readonly #sys: string;
  readonly #steadyNow: () => number;
  readonly #samples = new Map<string, { readonly requests: string; readonly at: number }>();

  /** `sys` is the directory of block devices. */
  constructor(sys: string, steadyNow: () => number) {
    this.#sys = sys;
    this.#steadyNow = steadyNow;
  }

  /** True for a disk that does not spin, or that has completed a request since a recent call of this method. */
  async isAwake(name: string): Promise<boolean> {
    const read = (file: string): Promise<string> =>
      readFile(join(this.#sys, name, file), "utf8").catch(() => "");
    if ((await read("queue/rotational")).trim() !== "1") return true;
    const [reads, , , , writes] = (await read("stat")).trim().split(/\s+/);
    const sample = { requests: `${reads} ${writes}`, at: this.#steadyNow() };
    const before = this.#samples.get(name);
    this.#samples.set(name, sample);
    return before !== undefined && sample.at - before.at <= recentMs && before.requests !== sample.requests;
  }
}
