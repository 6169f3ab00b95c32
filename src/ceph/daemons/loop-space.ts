import { stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import { listIfPresent } from "#files/if-present.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import { backingFile } from "./osd/osd.ts";

/** The free space that loop files must leave for the monitor's store and the logs. */
const reserveBytes = 512 * 1024 ** 2;

export interface LoopSpace {
  /** The free bytes of the file system that holds the OSDs' directories. */
  readonly freeBytes: number;
  /** The bytes by which the existing loop files can still grow, because they are sparse. */
  readonly promisedBytes: number;
}

export async function measureLoopSpace(paths: CephPaths): Promise<LoopSpace> {
  const directory = join(paths.data, "osd");
  const { bavail, bsize } = await statfs(directory).catch(() => statfs(paths.state));
  let promisedBytes = 0;
  for (const name of await listIfPresent(directory)) {
    const file = await stat(join(directory, name, backingFile)).catch(() => undefined);
    if (file) promisedBytes += Math.max(0, file.size - file.blocks * 512);
  }
  return { freeBytes: bavail * bsize, promisedBytes };
}

/**
 * Throws DISK_FULL unless new loop files of this size can be filled completely, in addition to the existing
 * loop files.
 */
export function checkLoopSpace(space: LoopSpace, wantedBytes: number): void {
  const usable = space.freeBytes - space.promisedBytes - reserveBytes;
  if (wantedBytes > usable) {
    const gib = (bytes: number): string => `${(Math.max(0, bytes) / 1024 ** 3).toFixed(1)} GiB`;
    throw new MicrocephError(
      "DISK_FULL",
      `the loop files need ${gib(wantedBytes)}, but only ${gib(usable)} are available for them in the state directory`,
      { data: { wantedBytes, ...space, reserveBytes } },
    );
  }
}
