import { statusFields } from "#process/process-status.ts";
import { pollUntil } from "#process/wait-until.ts";

/** Identifies a process, even if its PID is reused later. */
export interface ProcessIdentity {
  readonly pid: number;
  /** The start time in clock ticks since boot: field 22 of /proc/PID/stat (proc(5)). */
  readonly startTime: number;
}

/** The identity of a live process, or undefined if the process does not exist or is a zombie. */
export async function identify(pid: number): Promise<ProcessIdentity | undefined> {
  const fields = await statusFields(pid);
  if (fields === undefined) return undefined;
  const state = fields[0];
  const startTime = Number(fields[19]);
  return state === "Z" || state === "X" || !Number.isSafeInteger(startTime) ? undefined : { pid, startTime };
}

export async function isAlive(identity: ProcessIdentity): Promise<boolean> {
  return (await identify(identity.pid))?.startTime === identity.startTime;
}

/**
 * Sends SIGKILL if the PID still belongs to that process, and waits until it has exited.
 * @returns whether there was a process to kill
 */
export async function killProcess(identity: ProcessIdentity, deadlineMs: number): Promise<boolean> {
  if (!(await isAlive(identity))) return false;
  process.kill(identity.pid, "SIGKILL");
  const hasExited = await pollUntil(async () => !(await isAlive(identity)) || undefined, {
    deadlineMs,
    intervalMs: 10,
  });
  if (!hasExited) throw new Error(`process ${identity.pid} is still there ${deadlineMs} ms after SIGKILL`);
  return true;
}
