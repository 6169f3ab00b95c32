import { kinds } from "#control/decisions.ts";
import type { Entry } from "#state/journal/types.ts";
import type { CrashMetadata } from "./dump-directory.ts";

export type Decision = Pick<Entry, "kind" | "openedAt" | "closedAt">;

const monitorChanges: readonly string[] = [kinds.monitor, kinds.monitorOut, kinds.renumber, kinds.rebuild];
/** Covers the difference between the members' clocks, and the time that a removed monitor needs to stop. */
const marginMs = 10_000;
/** A decision that is stuck must not hide a monitor that keeps crashing. */
const longestChangeMs = 120_000;

/**
 * True if the cluster was changing the monitor map at this time. Ceph 20's monitors can abort then without any harm to
 * their stores: a monitor while it exits because it was removed, and the others when a monitor that is not in their map
 * pings them (https://tracker.ceph.com/issues/71259).
 */
export function isDuringMonitorChange(at: number, decisions: readonly Decision[]): boolean {
  return decisions.some(({ kind, openedAt, closedAt }) => {
    if (!monitorChanges.includes(kind)) return false;
    const begin = Date.parse(openedAt);
    const isAtBegin = at >= begin - marginMs && at <= begin + longestChangeMs;
    if (closedAt === null) return isAtBegin;
    const sinceEndMs = at - Date.parse(closedAt);
    return sinceEndMs <= marginMs && (isAtBegin || sinceEndMs >= -marginMs);
  });
}

/** True for the dumps that managers of earlier versions wrote all the time, although nothing had failed. */
export function isFalseAlarm(meta: CrashMetadata): boolean {
  const { mgr_module, mgr_module_caller, mgr_python_exception, backtrace } = meta;
  // Ceph's other modules probe the orchestrator for features, as Prometheus's exporter does at every scrape.
  if (mgr_module === "microceph" && mgr_python_exception === "NotImplementedError") return true;
  // A manager that was started without `mgr-module.py` writes such a dump for nearly every module.
  return (
    mgr_module_caller === "PyModule::load_subclass_of" &&
    mgr_python_exception === "AttributeError" &&
    backtrace?.length === 0
  );
}
