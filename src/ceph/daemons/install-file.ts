import { readFile, writeFile } from "node:fs/promises";
import { readFileIfPresent } from "../../files/atomic-file.ts";

/**
 * Put a file of ours where a manager looks for it. What a crash leaves half written is written again at the next start,
 * which comes before the manager's.
 */
export async function installFile(source: string, path: string): Promise<void> {
  const text = await readFile(source, "utf8");
  if ((await readFileIfPresent(path)) !== text) await writeFile(path, text, { mode: 0o644 });
}
