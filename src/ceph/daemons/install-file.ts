import { readFile, writeFile } from "node:fs/promises";
import { readFileIfPresent } from "#files/atomic-file.ts";

/**
 * Copies one of our Python files to the path from which a Ceph manager loads it. The write need not be atomic, because
 * the file is installed again before each start of the manager.
 */
export async function installFile(source: string, path: string): Promise<void> {
  const text = await readFile(source, "utf8");
  if ((await readFileIfPresent(path)) !== text) await writeFile(path, text, { mode: 0o644 });
}
