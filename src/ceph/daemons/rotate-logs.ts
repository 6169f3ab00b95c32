import { createReadStream, createWriteStream } from "node:fs";
import { readdir, stat, truncate } from "node:fs/promises";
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
    await pipeline(createReadStream(path), createGzip(), createWriteStream(`${path}.old.gz`, { mode }));
    await truncate(path);
  }
}
