// Calls the tasks of host/smb_records.py, and uses the files that they share with the launcher of smbd.
import { constants } from "node:os";
import { join } from "node:path";
import { unitName } from "#ceph/daemons/deps.ts";
import { readFileIfPresent } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { inRuntimeOf } from "#process/runtime.ts";
import { runPythonTask } from "#python/task.ts";
import { type SambaRecords, sambaRecords } from "./contract.ts";
import { type SambaNode, sambaPid, workDirectory } from "./samba.ts";

/** The clients wait for an export, which waits for the gateway's last process. */
const taskTimeoutMs = 10_000;

function runTask(node: SambaNode, name: string, request: object = {}): Promise<unknown> {
  const task = { name, request: { ...request, work: workDirectory(node) } };
  return runPythonTask(task, { deadlineMs: taskTimeoutMs, ...inRuntimeOf("smb") }, node.run);
}

/** The format of the records of the gateway that was started last; null if they cannot be carried. */
export async function runningFormat(node: SambaNode): Promise<string | null> {
  return (await readFileIfPresent(join(workDirectory(node), "private/record-format"))) || null;
}

export async function installedFormat(node: SambaNode): Promise<string | null> {
  const format = await runTask(node, "host.smb_records:installed_format");
  return typeof format === "string" ? format : null;
}

/** Reads the records of a gateway that has just been stopped. Null if it has left none, or did not stop in order. */
export async function exportRecords(node: SambaNode): Promise<SambaRecords | null> {
  const unit = unitName("smb", node.handle);
  // At the end of an orderly exit, smbd sends SIGTERM to its process group, which includes itself.
  const isOrderly = (await node.runner.status(unit))?.lastExit === 128 + constants.signals.SIGTERM;
  if (!isOrderly || (await runningFormat(node)) === null) return null;
  const processLock = join(node.paths.supervisors, unit, "child.lock");
  return sambaRecords
    .nullable()
    .parse(await runTask(node, "host.smb_records:export_records", { processLock }));
}

/** Samba would keep a carried handle for ever if its client did not return. */
export function expiryReconciler(node: SambaNode): Reconciler {
  return {
    triggers: [],
    failureMessage: "could not set the timeouts of the SMB handles from the previous gateway",
    run: async () => {
      if (!(await exists(join(workDirectory(node), "private/records-need-expiry")))) return;
      const pid = await sambaPid(node);
      if (pid !== null) await runTask(node, "host.smb_records:schedule_expiry", { pid });
    },
  };
}
