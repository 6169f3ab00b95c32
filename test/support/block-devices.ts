import { execFileSync } from "node:child_process";
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type DiskRoots, deviceNumber } from "#ceph/disks/inventory.ts";

const mib = 2 ** 20;

/** Whether this machine lets the tests have loop devices. */
export const hasLoopDevices = ((): boolean => {
  if (process.getuid?.() !== 0) return false;
  try {
    execFileSync("losetup", ["--find"], { stdio: "ignore" });
    return true;
  } catch {
    return false;
  }
})();

/**
 * Disks, partitions and volumes as a kernel would tell of them, each with a real device of its own behind it: what is
 * written to one is there, and nowhere else.
 */
export class BlockDevices {
  readonly #folder = mkdtempSync(join(tmpdir(), "devices-"));
  readonly #loops: string[] = [];
  readonly roots: DiskRoots = {
    sys: join(this.#folder, "sys"),
    dev: join(this.#folder, "dev"),
    proc: join(this.#folder, "proc"),
  };

  constructor() {
    mkdirSync(join(this.roots.dev, "disk/by-id"), { recursive: true });
    mkdirSync(this.roots.sys);
  }

  /** A device; `on` are the disk of a partition or the devices of a volume. Its path. */
  add(
    name: string,
    { on = [], mibs = 8 }: { readonly on?: readonly string[]; readonly mibs?: number } = {},
  ): string {
    const file = join(this.#folder, `${name}.img`);
    writeFileSync(file, "");
    truncateSync(file, mibs * mib);
    const loop = execFileSync("losetup", ["--find", "--show", file], { encoding: "utf8" }).trim();
    this.#loops.push(loop);
    const number = deviceNumber(statSync(loop).rdev);
    const [disk] = on;
    const partition = disk !== undefined && name.startsWith(disk) ? name.slice(disk.length) : null;
    // As in /sys/class/block: a partition is a folder in that of its disk, and a link beside it.
    const home = partition === null ? join(this.roots.sys, name) : join(this.roots.sys, disk ?? "", name);
    mkdirSync(join(home, "slaves"), { recursive: true });
    if (partition !== null) {
      writeFileSync(join(home, "partition"), partition);
      symlinkSync(home, join(this.roots.sys, name));
    } else {
      for (const lower of on) {
        symlinkSync(join(this.roots.sys, lower), join(home, "slaves", lower));
        mkdirSync(join(this.roots.sys, lower, "holders"), { recursive: true });
        writeFileSync(join(this.roots.sys, lower, "holders", name), "");
      }
    }
    writeFileSync(join(home, "dev"), number);
    writeFileSync(join(home, "size"), String((mibs * mib) / 512));
    const path = join(this.roots.dev, name);
    execFileSync("mknod", [path, "b", ...number.split(":")]);
    return path;
  }

  /** Another name of a device, as udev makes them. */
  link(path: string, name: string): string {
    const link = join(this.roots.dev, "disk/by-id", name);
    symlinkSync(path, link);
    return link;
  }

  /** The bytes that the file behind a device occupies. */
  allocated(name: string): number {
    return statSync(join(this.#folder, `${name}.img`)).blocks * 512;
  }

  write(path: string, content: Uint8Array, offset = 0): void {
    const file = openSync(path, "r+");
    writeSync(file, content, 0, content.length, offset);
    closeSync(file);
  }

  remove(): void {
    for (const loop of this.#loops) execFileSync("losetup", ["--detach", loop]);
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
