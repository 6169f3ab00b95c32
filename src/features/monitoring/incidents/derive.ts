import { type Condition, hasCode, severities, withCodes } from "#health/condition.ts";
import { headlineOf } from "#health/headline.ts";
import { pageAdvice } from "#health/report.ts";
import { clause, say, sentence, type Text } from "#health/text.ts";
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
  poolFlags,
  systemDisks,
} from "./rules/ceph.ts";
import { daemons, justStarted, noLeader, noMonitors, unplacedServices } from "./rules/daemons.ts";
import { disks } from "./rules/disks.ts";
import { damagedRanks } from "./rules/file-systems.ts";
import { fullSystemDisks } from "./rules/full-disks.ts";
import {
  disconnectedHosts,
  lostMajority,
  movedHosts,
  oldSystems,
  outdatedHosts,
  silentHosts,
  votersWithFailedDisks,
} from "./rules/hosts.ts";
import { givenUpData, lostGroups, remainsOfLosses, unreadableData } from "./rules/lost-data.ts";
import { maintenance } from "./rules/maintenance.ts";
import { otherDisks } from "./rules/other-disks.ts";
import { rollback } from "./rules/rollback.ts";
import { shutdown } from "./rules/shutdown.ts";
import { unexplained } from "./rules/unexplained.ts";
import { stoppedUpdate } from "./rules/updates.ts";
import { unusableAddress } from "./rules/virtual-ip.ts";
import { type Cause, type Rule, type Situation, situationOf } from "./situation.ts";
import { summaryOf } from "./summary.ts";

/** Wider causes come first, because they absorb the narrower ones that follow from them. */
const rules: readonly Rule[] = [
  shutdown,
  lostMajority,
  outdatedHosts,
  movedHosts,
  oldSystems,
  maintenance,
  silentHosts,
  votersWithFailedDisks,
  disconnectedHosts,
  fullSystemDisks,
  justStarted,
  noLeader,
  rollback,
  noMonitors,
  stoppedUpdate,
  unreadableData,
  givenUpData,
  disks,
  otherDisks,
  damagedRanks,
  unusableAddress,
  daemons,
  unplacedServices,
  noDisks,
  clusterFlags,
  hostFlags,
  poolFlags,
  clocks,
  systemDisks,
  crashes,
  remainsOfLosses,
  damagedGroups,
  lostGroups,
  missingCopies,
];
/** A failed disk stays failed while its host is off, is in maintenance, or belongs to a lost majority. */
const lastingCodes = new Set([
  "DISK_FAILED",
  "DISK_MISSING",
  "DISK_FAILING",
  "DISK_DAMAGED_DATA",
  "SYSTEM_DISK_FAILED",
]);

/**
 * Groups symptoms by their root cause, the most severe cause first. Every warning or error among the symptoms belongs
 * to an incident that is at least as severe: a symptom that no rule explains becomes an incident of its own.
 */
export function deriveIncidents(facts: IncidentFacts): Incident[] {
  const situation = situationOf(facts);
  const causes: Cause[] = [];
  const open = (): Condition[] =>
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
    const [fault, ...others] = open().filter(({ severity }) => severity !== "info");
    if (fault === undefined) break;
    add(nextCause(situation, causes, [fault, ...others]));
  }
  const incidents = causes.map((cause) => incidentOf(cause, causes, facts));
  const summary = incidents.length === 0 ? null : summaryOf(situation, incidents);
  return incidents
    .map((incident) => (summary === null ? incident : { ...incident, summary }))
    .sort(
      (a, b) =>
        severities.indexOf(a.severity) - severities.indexOf(b.severity) ||
        Number(a.planned) - Number(b.planned),
    );
}

/** Explains at least one more fault: as the consequence of a known cause, or else as a cause of its own. */
function nextCause(
  situation: Situation,
  causes: readonly Cause[],
  faults: readonly [Condition, ...Condition[]],
): Cause {
  const followsFrom = (symptoms: readonly Condition[], { code }: Condition): boolean =>
    symptoms.some((symptom) => symptom.causes?.includes(code));
  for (const cause of causes) {
    const explains = faults.filter((fault) => followsFrom(cause.explains, fault));
    if (explains.length > 0) return { ...cause, explains };
  }
  const root = faults.find((fault) => !followsFrom(faults, fault)) ?? faults[0];
  const isSeparate = ({ incidentId }: Condition): boolean =>
    incidentId !== undefined && root.incidentId !== undefined && incidentId !== root.incidentId;
  return unexplained(
    situation,
    root,
    withCodes(faults, root.code).filter((fault) => !isSeparate(fault)),
  );
}

function incidentOf(cause: Cause, all: readonly Cause[], { snap, mesh }: IncidentFacts): Incident {
  const {
    id,
    code,
    advice,
    fallback,
    explains,
    data = null,
    services = [],
    automatic = null,
    nodes = [],
  } = cause;
  // An alert about a local incident is read far from "this node".
  const place = { snap, self: mesh.self.name };
  const inTerminal = (text: Text): string => sentence(text, { ...place, view: "terminal" }).text;
  const onPage = (text: Text): string => sentence(text, { ...place, view: "page" }).text;
  const isForPage = (text: Text): boolean => clause(text, { view: "page" }) !== "";
  const title = headlineOf(cause.title, inTerminal);
  const { text, command } = sentence(fallback ? say`${advice} ${fallback}` : advice, {
    ...place,
    view: "terminal",
  });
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
    title: inTerminal(title),
    evidence: [...(title === cause.title ? [] : [cause.title]), ...(cause.evidence ?? [])].map(inTerminal),
    ...(cause.logLines?.length ? { logLines: [...new Set(cause.logLines)] } : {}),
    data: data && {
      state: data.state,
      ...(data.ofCopies && { ofCopies: data.ofCopies }),
      text: inTerminal(data.text),
    },
    services: services.map(inTerminal),
    automatic: automatic && inTerminal(automatic),
    action: { text, command },
    nodes: nodes.map(({ name }) => name),
    members: nodes.flatMap((node) => node.id ?? []),
    planned: cause.planned ?? false,
    local: cause.local ?? false,
    ...(cause.namesFiles && { names_files: true }),
    symptoms: [...new Set(explains.map((symptom) => symptom.code))].sort(),
    absorbs: [...(cause.absorbs ?? []), ...hidden].filter(
      (absorbed) => !all.some((other) => other.id === absorbed),
    ),
    plain: {
      title: onPage(title),
      data: data && onPage(data.text),
      effects: [...services, ...(automatic === null ? [] : [automatic])].flatMap((one) =>
        isForPage(one) ? onPage(one) : [],
      ),
      advice: pageAdvice(advice, place),
      ...(fallback && { fallback: pageAdvice(fallback, place) }),
    },
  };
}
