import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { checkout } from "../lab/layout.ts";
import { mergeReports, programReport, type Report } from "./report.ts";
import { messageDescriptor, type ReporterMessage } from "./reporter.ts";

export interface VitestOptions {
  readonly cwd: string;
  /** Where vitest's own output goes. A number is the descriptor of a log. */
  readonly output: number | "inherit" | "ignore";
  readonly onProgress: (line: string) => void;
}

/** Runs vitest once. A run that crashes, or fails without naming a test, counts as one failed test. */
export async function runVitest(
  args: readonly string[],
  { cwd, output, onProgress }: VitestOptions,
): Promise<Report> {
  const reporters = ["--reporter=default", `--reporter=${join(import.meta.dirname, "reporter.ts")}`];
  const child = spawn(
    process.execPath,
    [join(checkout, "node_modules/vitest/vitest.mjs"), "run", ...reporters, ...args],
    {
      cwd,
      stdio: ["ignore", output, output, "pipe"],
    },
  );
  const closed = once(child, "close");
  const input = child.stdio[messageDescriptor];
  if (!(input instanceof Readable)) throw new Error("vitest has no pipe for its report");
  let report = programReport("vitest", 1);
  for await (const line of createInterface({ input })) {
    const message: ReporterMessage = JSON.parse(line);
    if ("report" in message) report = message.report;
    else onProgress(message.progress);
  }
  await closed;
  if (child.exitCode === 0 || report.failed.length > 0) return report;
  return mergeReports([report, programReport("vitest", child.exitCode ?? 1)]);
}
