import { z } from "zod";
import type { PeerId } from "#ids/ids.ts";

const reportSchema = z.object({ flushMs: z.int().min(1), seconds: z.int().min(0) });
/** How long a slow flush takes, and for how many seconds the disk has been slow. */
export type SlowDisk = z.infer<typeof reportSchema>;

/**
 * The members whose system disks are slow. This is not among a node's facts, because storing those would make
 * microcephd wait for the slow disk, and the other members could take that silence for a failure.
 */
export class SlowDisks {
  readonly #steadyNow: () => number;
  readonly #disks = new Map<PeerId, { readonly flushMs: number; readonly since: number }>();

  constructor(steadyNow: () => number) {
    this.#steadyNow = steadyNow;
  }

  /** The member's last report; null if its disk is not slow. An offline member's report may be outdated. */
  of(peer: PeerId): SlowDisk | null {
    const disk = this.#disks.get(peer);
    if (disk === undefined) return null;
    return { flushMs: disk.flushMs, seconds: Math.floor((this.#steadyNow() - disk.since) / 1000) };
  }

  /** Anything but a `SlowDisk` means that the disk is not slow. */
  heard(peer: PeerId, report: unknown): void {
    const { data } = reportSchema.safeParse(report);
    if (data === undefined) this.#disks.delete(peer);
    else this.#disks.set(peer, { flushMs: data.flushMs, since: this.#steadyNow() - 1000 * data.seconds });
  }
}
