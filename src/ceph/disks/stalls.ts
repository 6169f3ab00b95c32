import { readdir, readFile, realpath, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { readFileIfPresent } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import { deviceNumber } from "./inventory.ts";

/** A longer gap between two samples means that this process or the whole machine was paused, and is not counted. */
const longestGapMs = 4_000;

/**
 * The sysfs directories of a block device and of all devices beneath it, from the top to the disks. Empty if the path is
 * not a block device. The device is not opened.
 */
export async function layersOf(path: string): Promise<string[]> {
  const found = await stat(path).catch(() => undefined);
  return found?.isBlockDevice() ? layersFrom(join("/sys/dev/block", deviceNumber(found.rdev))) : [];
}

/** Like `layersOf`, for a device's directory in sysfs. */
export async function layersFrom(link: string): Promise<string[]> {
  const directory = await realpath(link).catch(() => undefined);
  if (directory === undefined) return [];
  const slaves = await readdir(join(directory, "slaves")).catch(() => []);
  const beneath = (await exists(join(directory, "partition")))
    ? [dirname(directory)]
    : slaves.map((name) => join(directory, "slaves", name));
  return [directory, ...(await Promise.all(beneath.map(layersFrom))).flat()];
}

interface Counters {
  readonly completed: number;
  readonly isBusy: boolean;
}

interface Progress extends Counters {
  /** How long no request has completed; infinite until a request is seen to complete. */
  readonly quietMs: number;
  /** How long the same request has been in flight, while no request has completed. */
  readonly stalledMs: number;
}

export interface Stall {
  /** The kernel's name of the lowest device that is stalled, such as `sdb`. */
  readonly disk: string;
  readonly ms: number;
}

/**
 * Measures from the kernel's statistics how long block devices have had requests in flight without completing any. A
 * disk that is slow, or that returns errors, keeps completing requests. Sampling sends nothing to a disk, so it never
 * blocks and never wakes one.
 */
export class StallMeter {
  #progress = new Map<string, Progress>();
  #sampledAt = 0;
  readonly #answered = new Set<string>();

  /** Notes that the device with these layers has completed a request, in case its counters do not show it. */
  noteAnswer([top]: readonly string[]): void {
    if (top !== undefined) this.#answered.add(top);
  }

  /** Reads the counters in these sysfs directories, and discards the measurements of all other devices. */
  async sample(directories: readonly string[], steadyNow: number): Promise<void> {
    const gapMs = Math.min(longestGapMs, steadyNow - this.#sampledAt);
    const progress = new Map<string, Progress>();
    for (const directory of new Set(directories)) {
      const [before, now] = [this.#progress.get(directory), await readCounters(directory)];
      if (now === null) continue;
      const isQuiet = !this.#answered.delete(directory) && before?.completed === now.completed;
      progress.set(directory, {
        ...now,
        quietMs: isQuiet ? before.quietMs + gapMs : before ? 0 : Infinity,
        stalledMs: isQuiet && before.isBusy && now.isBusy ? before.stalledMs + gapMs : 0,
      });
    }
    this.#progress = progress;
    this.#sampledAt = steadyNow;
  }

  /** How long the device with these layers has completed no request. */
  quietMs([top = ""]: readonly string[]): number {
    return this.#progress.get(top)?.quietMs ?? 0;
  }

  /**
   * The stall of a device with these layers; null if no layer has a request in flight. A device that completes requests
   * is not stalled by a disk beneath it, as when a RAID array has dropped that disk.
   */
  stallOf(layers: readonly string[]): Stall | null {
    const top = this.#progress.get(layers[0] ?? "");
    const busy = layers.flatMap((directory) => {
      const progress = this.#progress.get(directory);
      return progress?.isBusy ? { disk: basename(directory), ms: progress.stalledMs } : [];
    });
    if (top === undefined || busy.length === 0) return null;
    const longestMs = Math.max(...busy.map(({ ms }) => ms));
    // The layers are not read at the same instant, so their times can differ by one sample.
    const lowest = busy.findLast(({ ms }) => ms >= longestMs - longestGapMs);
    return { disk: lowest?.disk ?? "", ms: Math.min(top.quietMs, longestMs) };
  }
}

/** Null if the device has disappeared. The fields are described in the kernel's Documentation/block/stat.rst. */
async function readCounters(directory: string): Promise<Counters | null> {
  const text = await readFileIfPresent(join(directory, "stat")).catch(() => undefined);
  if (text === undefined) return null;
  const fields = text.trim().split(/\s+/).map(Number);
  const [reads = 0, , , , writes = 0, , , , inFlight = 0, , , discards = 0] = fields;
  return { completed: reads + writes + discards, isBusy: inFlight > 0 && (await isCounted(directory)) };
}

/** With `iostats` off, older kernels still show the requests in flight, but do not count the completed ones. */
async function isCounted(directory: string): Promise<boolean> {
  const disk = (await exists(join(directory, "partition"))) ? dirname(directory) : directory;
  return (await readFile(join(disk, "queue", "iostats"), "utf8").catch(() => "")).trim() !== "0";
}
