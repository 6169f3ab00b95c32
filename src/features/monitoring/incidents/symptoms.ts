import type { Condition } from "../../../api/contract/health.ts";
import type { IncidentFacts } from "./facts.ts";

/** One of our conditions, one of Ceph's health checks, or the part of a check that concerns one daemon. */
export interface Symptom extends Condition {
  readonly isCephs: boolean;
  /** Such as `osd.3` or `mon.n1`. */
  readonly daemon?: string;
}

/** Ceph's checks in which each line of the detail concerns one daemon (doc/rados/operations/health-checks.rst). */
const perDaemonChecks = new Set([
  "BLOCK_DEVICE_STALLED_READ_ALERT",
  "BLUESTORE_SLOW_OP_ALERT",
  "BLUESTORE_SPURIOUS_READ_ERRORS",
  "DB_DEVICE_STALLED_READ_ALERT",
  "DEVICE_HEALTH",
  "DEVICE_HEALTH_IN_USE",
  "MON_CLOCK_SKEW",
  "MON_DISK_CRIT",
  "MON_DISK_LOW",
  "OSD_TOO_MANY_REPAIRS",
  "RECENT_CRASH",
  "WAL_DEVICE_STALLED_READ_ALERT",
]);
const daemonName = /\b(?:osd\.\d+|(?:mon|mgr|mds|client)\.[\w.-]*\w)/;

/** The symptoms of faults. Conditions that only inform are included, because they mark planned states. */
export function symptomsOf({ conditions, health, details, mesh }: IncidentFacts): Symptom[] {
  const ours = conditions.map((condition): Symptom => {
    const daemon = /^osd\.\d+/.exec(condition.text)?.[0];
    // A node that was refused on purpose is not a fault of the cluster.
    const severity = condition.code === "DENIED_NODE" ? "info" : condition.severity;
    return { ...condition, severity, isCephs: false, ...(daemon !== undefined && { daemon }) };
  });
  const unheard = {
    code: "NO_ANSWER",
    severity: "HEALTH_ERR",
    summary: "no monitor has answered this node yet",
  };
  const checks = health?.checks ?? (mesh.cluster?.fsid ? [unheard] : []);
  const cephs = checks.flatMap(({ code, severity, summary }): Symptom[] => {
    const whole: Symptom = {
      code,
      severity: severity === "HEALTH_ERR" ? "error" : "warning",
      text: summary,
      isCephs: true,
    };
    const lines = perDaemonChecks.has(code) ? (details[code] ?? []) : [];
    if (lines.length === 0) {
      // Members must agree on the incident's ID, also before each of them has read the detail.
      const monitors = /^mons? (\S+) (?:is|are) (?:very )?low on available space/.exec(summary)?.[1];
      return monitors?.split(",").map((name) => ({ ...whole, daemon: `mon.${name}` })) ?? [whole];
    }
    return lines.map((text) => {
      const daemon = daemonName.exec(text)?.[0];
      return { ...whole, text, ...(daemon !== undefined && { daemon }) };
    });
  });
  return [...ours, ...cephs];
}

export function withCodes(symptoms: readonly Symptom[], ...codes: readonly string[]): Symptom[] {
  return symptoms.filter(({ code }) => codes.includes(code));
}

export function hasCode(symptoms: readonly Pick<Symptom, "code">[], ...codes: readonly string[]): boolean {
  return symptoms.some(({ code }) => codes.includes(code));
}
