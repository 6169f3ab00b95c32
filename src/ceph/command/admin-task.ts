import { type PythonTask, runPythonTask } from "#python/task.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import type { CallOptions } from "./commands.ts";

export type AdminPaths = Pick<CephPaths, "cephConf" | "adminKeyring">;

/** A task that handles SIGTERM gets this long to close its session, which would otherwise block other clients. */
const closeTimeoutMs = 20_000;

/** Runs a Python task that connects as `client.admin` (`ceph/admin.py`). Throws like `runPythonTask`. */
export function runAsAdmin(
  { cephConf: conf, adminKeyring: keyring }: AdminPaths,
  task: PythonTask,
  { deadlineMs = 60_000, signal }: CallOptions,
): Promise<unknown> {
  const options = { deadlineMs, killAfterMs: closeTimeoutMs, ...(signal && { signal }) };
  return runPythonTask({ ...task, request: { ...task.request, conf, keyring } }, options);
}
