import { existsSync, mkdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { deviceNumber } from "#ceph/disks/inventory.ts";

const version1 = "/sys/fs/cgroup/blkio";
const version2 = "/sys/fs/cgroup";
const isVersion1 = existsSync(`${version1}/blkio.throttle.read_bps_device`);

/** Whether this machine lets the tests throttle a block device. */
export const canSlowDisks: boolean =
  process.getuid?.() === 0 &&
  (isVersion1 ||
    (existsSync(`${version2}/cgroup.subtree_control`) &&
      /\bio\b/.test(readFileSync(`${version2}/cgroup.subtree_control`, "utf8"))));

/** Makes the kernel hold back the reads that chosen processes send to block devices, as a dying disk does. */
export class SlowDisk {
  readonly #root = isVersion1 ? version1 : version2;
  readonly #group: string;
  readonly #devices: readonly string[];

  constructor(...paths: string[]) {
    this.#devices = paths.map((path) => deviceNumber(statSync(path).rdev));
    this.#group = `${this.#root}/microceph-test-${process.pid}-${this.#devices[0]}`;
    mkdirSync(this.#group);
  }

  /** From now on the process reads one byte per second. */
  stall(pid: number): void {
    writeFileSync(`${this.#group}/cgroup.procs`, String(pid));
    this.#limit(isVersion1 ? "1" : "rbps=2");
  }

  /** From now on the process can send the device this many writes per second. */
  limitWrites(pid: number, perSecond: number): void {
    writeFileSync(`${this.#group}/cgroup.procs`, String(pid));
    const [file, value] = isVersion1
      ? ["blkio.throttle.write_iops_device", perSecond]
      : ["io.max", `wiops=${perSecond}`];
    for (const device of this.#devices) writeFileSync(`${this.#group}/${file}`, `${device} ${value}`);
  }

  /** The reads that were held back complete. */
  release(): void {
    this.#limit(isVersion1 ? "0" : "rbps=max");
  }

  remove(): void {
    this.release();
    for (const pid of readFileSync(`${this.#group}/cgroup.procs`, "utf8").split("\n").filter(Boolean)) {
      writeFileSync(`${this.#root}/cgroup.procs`, pid);
    }
    rmdirSync(this.#group);
  }

  #limit(value: string): void {
    const file = isVersion1 ? "blkio.throttle.read_bps_device" : "io.max";
    for (const device of this.#devices) writeFileSync(`${this.#group}/${file}`, `${device} ${value}`);
  }
}
