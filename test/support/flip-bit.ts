import { closeSync, openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { EtcdApi } from "#state/etcd/etcd-api.ts";
import { until } from "./etcd-cluster.ts";

/**
 * Flips one bit in etcd's database file, in the last character of every occurrence of `text`. By default, a letter or
 * digit stays one, so that a key keeps its shape. Returns the number of occurrences.
 */
export function flipBit(etcdDir: string, text: string, bit?: number): number {
  const path = join(etcdDir, "data", "member", "snap", "db");
  const code = text.charCodeAt(text.length - 1);
  const keepsShape = (each: number): boolean => /[A-Za-z0-9+/]/.test(String.fromCharCode(code ^ each));
  const flipped = Buffer.of(code ^ (bit ?? [1, 2, 4, 8].find(keepsShape) ?? 1));
  const bytes = readFileSync(path);
  const file = openSync(path, "r+");
  let count = 0;
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) {
    writeSync(file, flipped, 0, 1, at + Buffer.byteLength(text) - 1);
    count += 1;
  }
  closeSync(file);
  return count;
}

/** The value up to and including the character that follows the marker. */
export function through(value: string, marker: string): string {
  if (!value.includes(marker)) throw new Error(`the value does not contain ${marker}`);
  return value.slice(0, value.indexOf(marker) + marker.length + 1);
}

/** A running etcd could reuse a page between the search and the write. */
async function whilePaused(dir: string, work: () => void): Promise<void> {
  const { pid } = JSON.parse(readFileSync(join(dir, "etcd.pid"), "utf8")) as { pid: number };
  const isStopped = (task: string): boolean =>
    readFileSync(`/proc/${pid}/task/${task}/stat`, "utf8").includes(") T ");
  process.kill(pid, "SIGSTOP");
  try {
    await until("etcd has paused", () => readdirSync(`/proc/${pid}/task`).every(isStopped));
    work();
  } finally {
    process.kill(pid, "SIGCONT");
  }
}

/** Flips a bit in the character after the marker, and waits until the running etcd serves the damaged value. */
export async function flipWhileRunning(
  { client, dir }: { readonly client: EtcdApi; readonly dir: string },
  key: string,
  marker: string,
  bit?: number,
): Promise<void> {
  const read = async (): Promise<string> => (await client.range(key)).kvs[0]?.value ?? "";
  const intact = await read();
  await until(`etcd serves a damaged ${key}`, async () => {
    await whilePaused(dir, () => flipBit(dir, through(intact, marker), bit));
    // etcd serves recent values from memory, and the next write makes it read them from the file.
    await client.txn({ compare: [], success: [{ do: "put", key: "/flush", value: "" }], failure: [] });
    return (await read()) !== intact;
  });
}
