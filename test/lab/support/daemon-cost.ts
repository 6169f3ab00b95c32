import { readdirSync, readFileSync } from "node:fs";
import { findDaemon } from "#scripts/lab/node-daemon.ts";
import { processesOf } from "#scripts/lab/processes.ts";
import type { Lab } from "./lab.ts";

export interface DaemonCost {
  readonly pid: number;
  readonly residentMB: number;
  /** Processor time since its start. */
  readonly seconds: number;
}

export function residentMB(pid: number): number {
  const [, kib] = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
  return (Number(kib) * 1024) / 1e6;
}

/** What a host's microcephd takes, as the kernel counts it. */
export function daemonCost(lab: Lab, node: string): DaemonCost {
  const pid = findDaemon(processesOf(lab.hosts.node(node).holder))?.pid;
  if (pid === undefined) throw new Error(`no daemon runs on ${node}\n${lab.logs()}`);
  return { pid, residentMB: residentMB(pid), seconds: processorSeconds(pid) };
}

/** With `withEndedChildren`, the result includes the children that the process has waited for. */
export function processorSeconds(pid: number, { withEndedChildren = false } = {}): number {
  // Fields 14 to 17 of proc_pid_stat(5), in hundredths of a second.
  const times = readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /, "")
    .split(" ")
    .slice(11, withEndedChildren ? 15 : 13);
  return times.reduce((sum, time) => sum + Number(time), 0) / 100;
}

/** How often a process's main thread, or all its living threads, have gone to sleep, and so have had to be woken. */
export function wakeUps(pid: number, threads: "main" | "all"): number {
  const counts = (threads === "main" ? [pid] : readdirSync(`/proc/${pid}/task`)).map((thread) => {
    const status = readFileSync(`/proc/${pid}/task/${thread}/status`, "utf8");
    return Number(/^voluntary_ctxt_switches:\s+(\d+)$/m.exec(status)?.[1]);
  });
  return counts.reduce((sum, count) => sum + count, 0);
}
