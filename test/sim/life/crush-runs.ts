// The real `crushtool`, with its results remembered. A life asks for the same few maps again and again.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { runProgram } from "#process/run-program.ts";

/** No simulated pool has more placement groups. */
export const mostGroups = 32;
const mostResults = 20_000;
/** A map gives the same result in every release of Ceph, so later runs reuse the results. */
const cacheFile = join(import.meta.dirname, "../../../node_modules/.cache/crush-mappings");
const results = storedResults();

/** Each line has a key and a result. The pattern rejects a line that a killed run has left incomplete. */
function storedResults(): Map<string, string[]> {
  mkdirSync(dirname(cacheFile), { recursive: true });
  const text = existsSync(cacheFile) ? readFileSync(cacheFile, "utf8") : "";
  return new Map(
    text.matchAll(/^([^\s=]{43}=) ([^=\n]+)\.$/gm).map(([, key = "", lines = ""]) => [key, lines.split(";")]),
  );
}

function remember(key: string, lines: string[]): void {
  if (results.size >= mostResults) {
    results.clear();
    writeFileSync(cacheFile, "");
  }
  results.set(key, lines);
  appendFileSync(cacheFile, `${key} ${lines.join(";")}.\n`);
}

/** The lines that `crushtool --show-mappings` prints for a map. All pools with the same rule and size share them. */
export function mappingLines(source: string, options: readonly string[]): string[] {
  const key = createHash("sha256")
    .update(source)
    .update([mostGroups, ...options].join())
    .digest("base64");
  let lines = results.get(key);
  if (lines === undefined) {
    using directory = mkdtempDisposableSync(join(tmpdir(), "microceph-life-"));
    const file = join(directory.path, "map");
    writeFileSync(file, source);
    const range = ["--min-x", "0", "--max-x", String(mostGroups - 1)];
    const args = ["-c", file, "--test", "--show-mappings", ...range, ...options];
    const output = execFileSync("crushtool", args, { encoding: "utf8", stdio: "pipe" });
    lines = output.split("\n").filter((line) => line.startsWith("CRUSH rule"));
    remember(key, lines);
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
