import { readdir, readFile, writeFile } from "node:fs/promises";
import { getPriority, setPriority } from "node:os";

/** Nice values (setpriority(2)) that a program gets beyond our own while others are to go first. */
const niceIncrement = 6;
const lowest = 19;

/**
 * Let a program that was just started go behind the others while there is too little processor time for all, until
 * `restorePriority`. Nothing is done where this process could not undo it (in a user namespace, or without CAP_SYS_NICE).
 */
export async function lowerPriority(pid: number): Promise<void> {
  if (!mayRaise()) return;
  await setNice(pid, Math.min(lowest, getPriority() + niceIncrement));
  await setSessionNice(pid, niceIncrement);
}

/** Let it go beside the others again. Idempotent; nothing is done when it has ended. */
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

/** On Linux a priority is of one thread, and a new thread has that of its maker (setpriority(2), kernel differences). */
async function setNice(pid: number, nice: number): Promise<void> {
  const threads = await readdir(`/proc/${pid}/task`).catch((): string[] => []);
  for (const thread of threads) setOf(Number(thread), nice);
}

/**
 * Outside of control groups Linux shares the processor among sessions first, and each supervisor has its own: there the
 * values of threads count for nothing (sched(7), the autogroup feature).
 */
async function setSessionNice(pid: number, nice: number): Promise<void> {
  const fileOf = (process: number | "self"): string => `/proc/${process}/autogroup`;
  try {
    const [ours, theirs] = await Promise.all([readFile(fileOf("self")), readFile(fileOf(pid))]);
    if (!ours.equals(theirs)) await writeFile(fileOf(pid), String(nice));
  } catch {
    // It has ended, or this kernel has no such groups.
  }
}

/** @returns whether it was done: what has ended, or is not ours to change, is left */
function setOf(thread: number, nice: number): boolean {
  try {
    setPriority(thread, nice);
    return true;
  } catch {
    return false;
  }
}
