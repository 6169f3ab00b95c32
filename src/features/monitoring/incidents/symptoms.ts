import { cephChecks, checkCondition } from "#health/ceph-checks.ts";
import { type Condition, hasCode } from "#health/condition.ts";
import type { IncidentFacts } from "./facts.ts";

const daemonName = /\b(?:osd\.\d+|(?:mon|mgr|mds|client)\.[\w.-]*\w)/;

/**
 * Our conditions, and Ceph's health checks with one condition for each daemon that they concern. Notices are included,
 * because they mark planned states.
 */
export function symptomsOf({ conditions, health, details, mesh }: IncidentFacts): Condition[] {
  const ours = conditions.map((one): Condition => (one.isDeliberate ? { ...one, severity: "info" } : one));
  const unheard = {
    code: "NO_ANSWER",
    severity: "HEALTH_ERR",
    summary: "no monitor has answered this node yet",
  };
  const isAnswerDue = mesh.cluster?.fsid && !hasCode(conditions, "HEALTH_UNKNOWN");
  const checks = health?.checks ?? (isAnswerDue ? [unheard] : []);
  const cephs = checks.flatMap((check) => {
    const lines = cephChecks[check.code]?.isPerDaemon ? (details[check.code] ?? []) : [];
    if (lines.length > 0)
      return lines.map((summary) => checkCondition({ ...check, summary }, daemonName.exec(summary)?.[0]));
    // Members must agree on the incident's ID, also before each of them has read the detail.
    const monitors = /^mons? (\S+) (?:is|are) (?:very )?low on available space/.exec(check.summary)?.[1];
    return (
      monitors?.split(",").map((name) => checkCondition(check, `mon.${name}`)) ?? [checkCondition(check)]
    );
  });
  return [...ours, ...cephs];
}

/** True if Ceph's flag `pause` blocks all clients. */
export function isPaused(symptoms: readonly Condition[]): boolean {
  return symptoms.some(
    ({ code, quoted = "" }) => code === "OSDMAP_FLAGS" && /\bpause(?:rd|wr)\b/.test(quoted),
  );
}
