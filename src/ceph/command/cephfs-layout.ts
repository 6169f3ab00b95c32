import { MicrocephError } from "../../errors/microceph-error.ts";
import { pythonFinds } from "../../process/program-environment.ts";
import { runProgram } from "../../process/run-program.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import type { CallOptions } from "./commands.ts";

/**
 * Makes all new files of a file system go to this data pool. The file system needs an active metadata server. Only the
 * `ceph` program is sure to have a Python with Ceph's bindings in every kind of installation, so its `sitecustomize.py`
 * runs `cephfs_layout.py` instead of the program. Idempotent. Throws PROGRAM_FAILED, DEADLINE_EXCEEDED.
 */
export async function setRootPool(
  { cephConf, adminKeyring }: Pick<CephPaths, "cephConf" | "adminKeyring">,
  fs: string,
  pool: string,
  { deadlineMs = 60_000, signal }: CallOptions,
): Promise<void> {
  const request = JSON.stringify({ conf: cephConf, keyring: adminKeyring, fs, pool });
  const env = { ...pythonFinds(import.meta.dirname), MICROCEPH_ROOT_POOL: request };
  const args = ["--pdeathsig", "KILL", "ceph", "--version"];
  const { stdout } = await runProgram("setpriv", args, { deadlineMs, env, ...(signal && { signal }) });
  if (!stdout.includes("layout set")) {
    throw new MicrocephError("PROGRAM_FAILED", `could not set the data pool of the file system ${fs}`);
  }
}
