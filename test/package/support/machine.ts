// The machine of scripts/package/machine.sh: MICROCEPH_TRIAL_MACHINE is its process 1.
import { expect } from "vitest";
import { capture, type RunResult } from "#scripts/lab/run.ts";

/** Type a line as root, who has just logged in. */
export async function type(line: string): Promise<RunResult> {
  const machine = process.env.MICROCEPH_TRIAL_MACHINE;
  if (machine === undefined) throw new Error("there is no machine: npm run test:package");
  return typeOn(machine, line);
}

/** As `type`, on the machine whose process 1 has this PID. */
export function typeOn(machine: string, line: string, deadlineMs = 14 * 60_000): Promise<RunResult> {
  const place = ["--target", machine, "--all", "--root", "--wd", "--no-fork"];
  // A shell forks instead of nsenter, which stops itself when systemd stops all processes during a shutdown. It would
  // never reap its child, so the machine would never go off.
  const parent = ["sh", "-c", '"$@"; exit', "sh"];
  const env = ["HOME=/root", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"];
  const command = ["env", "-i", ...env, "sh", "-lc", `cd; ${line}`];
  return capture("nsenter", [...place, "--", ...parent, ...command], { deadlineMs });
}

/** What a line prints that must succeed. */
export async function ok(line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await type(line);
  expect(exitCode, `${line}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}
