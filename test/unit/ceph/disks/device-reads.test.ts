import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";
import { canSlowDisks, SlowDisk } from "#test/support/slow-disk.ts";

const checkout = join(import.meta.dirname, "../../../..");
const unreadable = expect.stringMatching(/^cannot be read yet, .* try again$/);

describe.skipIf(!hasLoopDevices || !canSlowDisks)("disks that hang", () => {
  let devices: BlockDevices;
  const size = { mibs: 512 };

  beforeEach(() => {
    devices = new BlockDevices();
  });
  afterEach(() => devices.remove());

  /** Scans the hung disks and one healthy disk in a process with so many I/O threads, and returns the last scan. */
  async function scan(options: { hung: number; threads: string; scans: number }): Promise<string[]> {
    const paths = Array.from({ length: options.hung }, (_, index) =>
      devices.add(`sd${"abcde"[index]}`, size),
    );
    devices.add("sdz", size);
    const group = new SlowDisk(...paths);
    // Once all I/O threads are blocked, the next scan cannot even list the devices.
    const script = `const { surveyDisks, systemDeps } = await import(process.argv[1]);
      await new Promise((resolve) => process.stdin.once("data", resolve));
      for (let scan = 0; scan < ${options.scans}; scan += 1) {
        // Only the last scan needs the default timeout, in which the healthy disk must answer.
        const timeoutMs = scan < ${options.scans - 1} ? 200 : undefined;
        const disks = await surveyDisks([], { ...systemDeps, roots: JSON.parse(process.argv[2]) }, timeoutMs);
        console.log(JSON.stringify(disks.map(({ reasons }) => reasons.join())));
      }
      process.stdin.destroy();`;
    const source = join(checkout, "src/ceph/disks/disks.ts");
    const args = ["--input-type=module", "--eval", script, source, JSON.stringify(devices.roots)];
    const env = { ...process.env, UV_THREADPOOL_SIZE: options.threads };
    const child = spawn(process.execPath, args, { env, stdio: ["pipe", "pipe", "inherit"] });
    const exited = once(child, "exit");
    const scans: string[][] = [];
    try {
      createInterface(child.stdout).on("line", (line) => scans.push(JSON.parse(line)));
      group.stall(child.pid as number);
      child.stdin.write("start\n");
      await expect.poll(() => scans, { timeout: 25_000 }).toHaveLength(options.scans);
      return scans.at(-1) ?? [];
    } finally {
      group.release();
      await exited;
      group.remove();
    }
  }

  it("one disk occupies one I/O thread, however often it is scanned", async () => {
    expect(await scan({ hung: 1, threads: "4", scans: 6 })).toEqual([unreadable, ""]);
  });

  it("more disks than I/O threads do not block the process", async () => {
    const reasons = await scan({ hung: 5, threads: "4", scans: 3 });
    expect(reasons.slice(0, 5)).toEqual(Array(5).fill(unreadable));
  });

  it("the daemon has enough I/O threads to read a healthy disk beside them", async () => {
    const launcher = readFileSync(join(checkout, "bin/microcephd"), "utf8");
    const threads = /^export UV_THREADPOOL_SIZE=(\d+)$/m.exec(launcher)?.[1] ?? "4";
    expect(await scan({ hung: 5, threads, scans: 3 })).toEqual([...Array(5).fill(unreadable), ""]);
  });
});
