// The real `crushtool`, with its results remembered. A life asks for the same few maps again and again.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { runProgram } from "../../../src/process/run-program.ts";

/** No simulated pool has more placement groups. */
export const mostGroups = 32;
const mostResults = 50_000;
const results = new Map<string, string[]>();

/** The lines that `crushtool --show-mappings` prints for a map. All pools with the same rule and size share them. */
export function mappingLines(source: string, options: readonly string[]): string[] {
  const key = createHash("sha256").update(source).update(options.join()).digest("base64");
  let lines = results.get(key);
  if (lines === undefined) {
    using directory = mkdtempDisposableSync(join(tmpdir(), "microceph-life-"));
    const file = join(directory.path, "map");
    writeFileSync(file, source);
    const range = ["--min-x", "0", "--max-x", String(mostGroups - 1)];
    const args = ["-c", file, "--test", "--show-mappings", ...range, ...options];
    const output = execFileSync("crushtool", args, { encoding: "utf8", stdio: "pipe" });
    lines = output.split("\n").filter((line) => line.startsWith("CRUSH rule"));
    if (results.size >= mostResults) results.clear();
    results.set(key, lines);
  }
  return lines;
}

/** Takes the place of `runProgram` in the product's placement model. */
export const runCrushtool = (async (_program: string, args: readonly string[]) => {
  // The model compiles `FILE.txt` to `FILE`, and then tests `FILE` once for each pool.
  if (args[0] === "-c") return { stdout: "" };
  const optionOf = (option: string): string => args[args.indexOf(option) + 1] ?? "";
  const weights = args.includes("--weight") ? args.slice(args.indexOf("--weight")) : [];
  const options = ["--rule", optionOf("--rule"), "--num-rep", optionOf("--num-rep"), ...weights];
  const lines = mappingLines(readFileSync(`${optionOf("-i")}.txt`, "utf8"), options);
  return { stdout: lines.slice(0, Number(optionOf("--max-x")) + 1).join("\n") };
}) as unknown as typeof runProgram;
