import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { isInstalled } from "#process/is-installed.ts";
import { pythonDirectory } from "#python/task.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";

it.skipIf(!isInstalled("restic") || process.getuid?.() !== 0).for([
  ["in the snap", "snap", "a:b 501 502"],
  ["into a share with another writer", "writer", "a\uf022b 600 600"],
  ["from a repaired repository", "repair", "a:b.microceph-damaged 501 502"],
] as const)("restores a path of 4,095 bytes %s", { timeout: 120_000 }, async ([, step, deepest]) => {
  const base = mkdtempSync(join(tmpdir(), "deep-restore-"));
  // Node cannot remove such paths.
  onTestFinished(() => void execFileSync("rm", ["-rf", base]));
  await createCheapRepository(join(base, "repository"), "p");
  const args = ["-B", join(import.meta.dirname, "deep_restore.py"), base, step];
  const env = { PATH: process.env.PATH, PYTHONPATH: pythonDirectory, PYTHONUTF8: "1", RESTIC_PASSWORD: "p" };
  expect(execFileSync("python3", args, { env, encoding: "utf8" }).trim().split("\n").at(-1)).toBe(deepest);
});
