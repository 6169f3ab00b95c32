import { readFile, writeFile } from "node:fs/promises";
import { readFileIfPresent } from "../../files/atomic-file.ts";

/**
 * Copies one of our files to where a manager loads it. The write need not be atomic, because it is repeated
 * before each start of the manager.
 */
export async function installFile(source: string, path: string): Promise<void> {
  const text = await readFile(source, "utf8");
  if ((await readFileIfPresent(path)) !== text) await writeFile(path, text, { mode: 0o644 });
}
