import type { Incident } from "./contract.ts";
import type { IncidentFacts } from "./facts.ts";
import {
  clocks,
  clusterFlags,
  crashes,
  damagedGroups,
  hostFlags,
  missingCopies,
  noDisks,
  systemDisks,
} from "./rules/ceph.ts";
import { daemons, noLeader, noMonitors, unplacedServices } from "./rules/daemons.ts";
import { disks } from "./rules/disks.ts";
import {
  disconnectedHosts,
  lostMajority,
  maintenance,
  outdatedHosts,
  shutdown,
  silentHosts,
} from "./rules/hosts.ts";
import { rollback } from "./rules/rollback.ts";
import { consequences, unexplained } from "./rules/unexplained.ts";
import { type Cause, type Rule, type Situation, situationOf } from "./situation.ts";
import { hasCode, type Symptom } from "./symptoms.ts";
import { asTyped } from "./words.ts";

/** Wider causes come first, because they absorb the narrower ones that follow from them. */
const rules: readonly Rule[] = [
  shutdown,
  lostMajority,
  outdatedHosts,
  maintenance,
  silentHosts,
  disconnectedHosts,
  noLeader,
  rollback,
  noMonitors,
  disks,
  daemons,
  unplacedServices,
  noDisks,
  clusterFlags,
  hostFlags,
  clocks,
  systemDisks,
  crashes,
  damagedGroups,
  missingCopies,
];
const severities: readonly Incident["severity"][] = ["error", "warning", "info"];
/** A failed disk stays failed while its host is off. */
const lastingCodes = new Set(["DISK_FAILED", "DISK_MISSING", "DISK_FAILING", "DISK_DAMAGED_DATA"]);

/**
 * Groups symptoms by their root cause, the most severe cause first. Every warning or error among the symptoms belongs
 * to an incident that is at least as severe: a symptom that no rule explains becomes an incident of its own.
 */
export function deriveIncidents(facts: IncidentFacts): Incident[] {
  const situation = situationOf(facts);
  const causes: Cause[] = [];
  const open = (): Symptom[] =>
    situation.symptoms.filter((symptom) => !causes.some(({ explains }) => explains.includes(symptom)));
  const add = (cause: Cause): void => {
    const absorber = lastingCodes.has(cause.code)
      ? -1
      : causes.findIndex(({ absorbs }) => absorbs?.includes(cause.id));
    const at = absorber < 0 ? causes.findIndex(({ id }) => id === cause.id) : absorber;
    const wider = causes[at];
    if (wider === undefined) causes.push(cause);
    else causes[at] = { ...wider, explains: [...wider.explains, ...cause.explains] };
  };

  for (const rule of rules) rule(situation, open()).forEach(add);
  for (;;) {
    const faults = open().filter(({ severity }) => severity !== "info");
    if (faults.length === 0) break;
    add(nextCause(situation, causes, faults));
  }
  return causes
    .map((cause) => incidentOf(cause, causes, facts))
    .sort(
      (a, b) =>
        severities.indexOf(a.severity) - severities.indexOf(b.severity) ||
        Number(a.planned) - Number(b.planned),
    );
}

/** Explains at least one more fault: as the consequence of a known cause, or else as a cause of its own. */
function nextCause(situation: Situation, causes: readonly Cause[], faults: readonly Symptom[]): Cause {
  const followsFrom = (symptoms: readonly Symptom[], { code }: Symptom): boolean =>
    symptoms.some((symptom) => consequences[symptom.code]?.includes(code));
  for (const cause of causes) {
    const explains = faults.filter((fault) => followsFrom(cause.explains, fault));
    if (explains.length > 0) return { ...cause, explains };
  }
  const { code = "" } = faults.find((fault) => !followsFrom(faults, fault)) ?? faults[0] ?? {};
  return unexplained(
    situation,
    code,
    faults.filter((fault) => fault.code === code),
  );
}

function incidentOf(cause: Cause, all: readonly Cause[], { snap }: IncidentFacts): Incident {
  const { id, code, title, action, explains, data = null } = cause;
  const isDataAffected = data?.state === "blocked" || data?.state === "damaged";
  // While another cause explains missing copies, nobody can tell whether these incidents have ended.
  const hidden = hasCode(explains, "PG_DEGRADED") ? ["disks", "recovery"] : [];
  const reached = [cause.severity ?? "warning", ...explains.map(({ severity }) => severity)];
  return {
    id,
    code,
    severity: isDataAffected
      ? "error"
      : (severities.find((severity) => reached.includes(severity)) ?? "warning"),
    title,
    evidence: cause.evidence ?? [],
    data,
    services: cause.services ?? [],
    automatic: cause.automatic ?? null,
    action: { text: asTyped(action.text, snap), command: action.command && asTyped(action.command, snap) },
    nodes: cause.nodes ?? [],
    planned: cause.planned ?? false,
    local: cause.local ?? false,
    symptoms: [...new Set(explains.map((symptom) => symptom.code))].sort(),
    absorbs: [...(cause.absorbs ?? []), ...hidden].filter(
      (absorbed) => !all.some((other) => other.id === absorbed),
    ),
  };
}
