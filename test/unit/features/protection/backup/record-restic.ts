import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { vi } from "vitest";

/**
 * Records every start of restic, also by a task, until `vi.unstubAllEnvs`.
 * @returns a function that gives the arguments of the starts since its previous call
 */
export function recordRestic(base: string): () => string[] {
  const real = execFileSync("sh", ["-c", "command -v restic"], { encoding: "utf8" }).trim();
  const [directory, log] = [join(base, "recorder"), join(base, "recorder/log")];
  mkdirSync(directory);
  writeFileSync(log, "");
  const script = `#!/bin/sh\nprintf '%s\\n' "$*" >>'${log}'\nexec '${real}' "$@"\n`;
  writeFileSync(join(directory, "restic"), script, { mode: 0o755 });
  vi.stubEnv("PATH", `${directory}:${process.env.PATH}`);
  return () => {
    const lines = readFileSync(log, "utf8").split("\n").slice(0, -1);
    writeFileSync(log, "");
    return lines;
  };
}
