import type { RunOptions, RunResult } from "#process/run-program.ts";
import { inRuntimeOf, storeTools } from "#process/runtime.ts";
import type { DaemonDeps } from "./deps.ts";

/**
 * Runs a program that the kernel kills when this process dies, so that it cannot still be writing during the
 * next run (prctl(2), PR_SET_PDEATHSIG). Throws the errors of `runProgram`.
 */
export function runBound(
  deps: Pick<DaemonDeps, "run">,
  program: string,
  args: readonly string[],
  options: RunOptions,
): Promise<RunResult> {
  const opensStore = program.startsWith("ceph-") && !args.includes("--mkfs");
  const { env } = opensStore ? inRuntimeOf(storeTools) : {};
  return deps.run("setpriv", ["--pdeathsig", "KILL", program, ...args], {
    ...options,
    ...(env && { env: { ...options.env, ...env } }),
  });
}
