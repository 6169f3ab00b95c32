import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { checkout } from "#scripts/lab/layout.ts";

const timers =
  /^(osd heartbeat|mon osd (min down|down out)|mon lease|mon election|paxos|osd pool default read lease|m(on|gr) tick|mgr stats).*/gm;

/** Writes the lab's settings without those that make Ceph notice failures sooner. Returns the path of the file. */
export async function configWithDefaultTimers(directory: string): Promise<string> {
  const config = await readFile(join(checkout, "scripts/lab/ceph-extra.conf"), "utf8");
  const path = join(directory, "ceph.conf");
  await writeFile(path, config.replace(timers, ""));
  return path;
}
