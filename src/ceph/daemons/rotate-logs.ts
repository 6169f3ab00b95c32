import { createReadStream, createWriteStream } from "node:fs";
import { readdir, rm, stat, truncate } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";

/**
 * A log that has passed `mostBytes` begins anew, and what it held replaces NAME.old.gz: the monitor's store and etcd share
 * its disk. Daemons append, so none has to be told; a line written between copy and cut is lost.
 */
export async function rotateLogs(folder: string, mostBytes: number): Promise<void> {
  for (const name of (await readdir(folder)).filter((one) => one.endsWith(".log"))) {
    const path = join(folder, name);
    const { size, mode } = await stat(path);
    if (size <= mostBytes) continue;
    const archive = `${path}.old.gz`;
    try {
      await pipeline(createReadStream(path), createGzip(), createWriteStream(archive, { mode }));
    } catch (error) {
      // On a full disk the room counts more than the log.
      if (!["ENOSPC", "EDQUOT"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
      await rm(archive, { force: true });
    }
    await truncate(path);
  }
}
