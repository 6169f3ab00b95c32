import { readdir, readFile } from "node:fs/promises";
import { ifProcessVisible, statusFields } from "#process/process-status.ts";
import { isSnap } from "#process/snap.ts";

/** Identifies a process, and distinguishes it from a later process with the same PID. */
export interface ProcessRecord {
  readonly pid: number;
  /** Start time in clock ticks since boot: field 22 of /proc/PID/stat (proc_pid_stat(5)). */
  readonly start: string;
  /** The ID of the boot in which the process was started. */
  readonly boot: string;
}

/** The boot ID is cached, because it cannot change while this process runs. */
let boot: string | undefined;

export async function bootId(): Promise<string> {
  boot ??= (await readFile("/proc/sys/kernel/random/boot_id", "utf8")).trim();
  return boot;
}

/** Start time of a running process; undefined when it is gone or only a zombie. */
export async function startTime(pid: number): Promise<string | undefined> {
  const fields = await statusFields(pid);
  if (!fields || fields[0] === "Z" || fields[0] === "X") return undefined;
  return fields[19];
}

export async function isAlive(record: ProcessRecord | undefined): Promise<boolean> {
  if (!record || record.boot !== (await bootId())) return false;
  return (await startTime(record.pid)) === record.start;
}

/** Reads `PID START BOOT …` as the supervisor script writes it; undefined when it is anything else. */
export function parseProcessRecord(text: string | undefined): ProcessRecord | undefined {
  const match = /^([0-9]{1,10}) ([0-9]{1,20}) ([0-9a-f-]{36})( [0-9a-f]{1,64})?\n?$/.exec(text ?? "");
  if (!match?.[1] || !match[2] || !match[3]) return undefined;
  const pid = Number(match[1]);
  return pid > 1 ? { pid, start: match[2], boot: match[3] } : undefined;
}

async function childPids(parent: number): Promise<number[]> {
  if (!isSnap()) {
    const text = await ifProcessVisible(readFile(`/proc/${parent}/task/${parent}/children`, "utf8"));
    return text?.match(/\d+/g)?.map(Number) ?? [];
  }
  // The snap may not read the kernel's list of children, so each process's parent PID is read instead.
  const pids = (await readdir("/proc")).map(Number).filter(Number.isInteger);
  const fields = await Promise.all(pids.map(statusFields));
  return pids.filter((_, index) => fields[index]?.[1] === String(parent));
}

/** The running child processes of a single-threaded process. The list is empty if that process has exited. */
export async function childrenOf(parent: number): Promise<ProcessRecord[]> {
  const children: ProcessRecord[] = [];
  for (const pid of await childPids(parent)) {
    const start = await startTime(pid);
    if (start !== undefined) children.push({ pid, start, boot: await bootId() });
  }
  return children;
}

/** Sends a signal to a process, or with a negative PID to a process group. It is no error if none exists any more. */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
