import { MicrocephError } from "../../errors/microceph-error.ts";
import { runProgram } from "../../process/run-program.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import type { CallOptions } from "./commands.ts";
import { pythonModuleCommand } from "./python-module.ts";

export type AdminPaths = Pick<CephPaths, "cephConf" | "adminKeyring">;

export interface AdminMountTask {
  /** The Python module whose `main` calls `admin_mount.run`, and the module's directory. */
  readonly module: string;
  readonly directory: string;
  readonly request: { readonly fs: string } & Readonly<Record<string, string | readonly string[]>>;
  /** The start of the error message if the module gives no result. */
  readonly failure: string;
}

/**
 * Runs a Python module on a file system that is mounted as `client.admin`, and returns the module's result. The file
 * system needs an active metadata server. Throws PROGRAM_FAILED, DEADLINE_EXCEEDED.
 */
export async function runOnAdminMount(
  { cephConf: conf, adminKeyring: keyring }: AdminPaths,
  { module, directory, request, failure }: AdminMountTask,
  { deadlineMs = 60_000, signal }: CallOptions,
): Promise<string> {
  const python = pythonModuleCommand(directory, module);
  const env = { ...python.env, MICROCEPH_ADMIN_MOUNT: JSON.stringify({ ...request, conf, keyring }) };
  const args = ["--pdeathsig", "KILL", ...python.argv];
  const { stdout, stderr } = await runProgram("setpriv", args, {
    deadlineMs,
    env,
    ...(signal && { signal }),
  });
  // The exit code does not show whether the module ran. If Python cannot import the module, Python prints the error and
  // then runs `ceph --version`, which succeeds.
  const result = /^result: (.*)$/m.exec(stdout)?.[1];
  if (result === undefined) throw new MicrocephError("PROGRAM_FAILED", `${failure}: ${stderr.trim()}`);
  return result;
}
