import { readdir, readFile, writeFile } from "node:fs/promises";
import { getPriority, setPriority } from "node:os";

/** The amount that is added to our own nice value to lower a process's priority (setpriority(2)). */
const niceIncrement = 6;
const lowest = 19;

/**
 * Lowers the CPU priority of a process that was just started, until `restorePriority`. Does nothing if this
 * process could not raise the priority again, as in a user namespace or without CAP_SYS_NICE.
 */
export async function lowerPriority(pid: number): Promise<void> {
  if (!mayRaise()) return;
  await setNice(pid, Math.min(lowest, getPriority() + niceIncrement));
  await setSessionNice(pid, niceIncrement);
}

/** Restores the CPU priority of a process. Idempotent. Does nothing if the process has exited. */
export async function restorePriority(pid: number): Promise<void> {
  if (!mayRaise()) return;
  await setNice(pid, getPriority());
  await setSessionNice(pid, 0);
}

function mayRaise(): boolean {
  const own = getPriority();
  if (!setOf(process.pid, own - 1)) return false;
  setOf(process.pid, own);
  return true;
}

/**
 * Sets the nice value of every thread of a process. On Linux, each thread has its own nice value, and a new thread
 * inherits the value of the thread that creates it (setpriority(2), "C library/kernel differences").
 */
async function setNice(pid: number, nice: number): Promise<void> {
  const threads = await readdir(`/proc/${pid}/task`).catch((): string[] => []);
  for (const thread of threads) setOf(Number(thread), nice);
}

/**
 * Sets the nice value of a process's session. Outside of control groups, Linux first divides CPU time among sessions,
 * and each supervisor has its own session. The nice values of threads matter only within a session (sched(7), the
 * autogroup feature).
 */
export async function setSessionNice(pid: number, nice: number): Promise<void> {
  const fileOf = (process: number | "self"): string => `/proc/${process}/autogroup`;
  try {
    const [ours, theirs] = await Promise.all([readFile(fileOf("self")), readFile(fileOf(pid))]);
    if (!ours.equals(theirs)) await writeFile(fileOf(pid), String(nice));
  } catch {
    // The process has exited, or this kernel has no autogroups.
  }
}

/** @returns whether the priority was set; false if the thread has exited or permission was denied */
function setOf(thread: number, nice: number): boolean {
  try {
    setPriority(thread, nice);
    return true;
  } catch {
    return false;
  }
}
