import { randomUUID } from "node:crypto";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { incidentBody } from "#features/monitoring/incidents/incident-text.ts";
import type { MemberRef } from "#health/condition.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import type { Ledger, Notice } from "./contract.ts";
import { followsFromRestart, levelOf } from "./incident-level.ts";
import { union } from "./ledger.ts";

/** An incident is reported when it has lasted this long, which a restart of a daemon does not. */
export const openAfterMs = 20_000;
/** A message should say whether data is safe, which is unknown until a standby manager has taken over. */
const openWithUnknownDataAfterMs = 35_000;
const unknownDataNote =
  "You will get another message if your data turns out to be unavailable or damaged. `microceph status` shows the current state of your data.";
/** An OSD on a hard disk can need minutes to restart, which is no news during an upgrade. */
const openDuringRestartsAfterMs = 300_000;
/** The word of a member that it runs a rolling restart is valid for this long. */
const restartsValidMs = 20_000;
/** An incident that disappears for less than this keeps its age, so a daemon that crashes in a loop is reported. */
const gapMs = 12_000;
export const resolveAfterMs: number = policyDelayMs("alertResolution");
/** An incident that returns within `recurrenceMs` of its end must stay away for longer before it counts as resolved. */
export const resolveRecurringAfterMs = 600_000;
/** An incident that has been less severe than reported for this long is reported again when it worsens. */
const easedAfterMs = 600_000;
const recurrenceMs = 3_600_000;
/** Two members that report incidents this close in time are assumed to describe the same failure. */
const sameFailureMs = 120_000;
/** Well below the ledger's limit, because a notice that is dropped from the ledger would be sent again. */
const maxReportable = 50;

/** What one member sees at one moment. */
export interface Observation {
  readonly incidents: readonly Incident[];
  /** False without a quorum or an answer from Ceph. An incident may then be missing from the list although it lasts. */
  readonly isComplete: boolean;
  /** The members that are offline or in maintenance, where nobody can see whether a fault persists. */
  readonly hiddenNodes: readonly MemberRef[];
}

interface TrackerDeps {
  readonly hasQuorum: () => boolean;
  readonly now: () => number;
  readonly steadyNow: () => number;
}

interface Tracked {
  readonly incident: Incident;
  readonly firstSeen: number;
  readonly levelSince: number;
  readonly lastSeen: number;
}

/** How far an incident has eased since a notice about it. */
interface Easing {
  readonly level: number;
  readonly since: number;
  /** The lowest level that the incident has kept for long. A rise above it is reported again. */
  readonly baseline: number;
}

/** Follows the incidents that this member sees over time, and derives the notices that they call for. */
export class IncidentTracker {
  readonly #deps: TrackerDeps;
  readonly #tracked = new Map<string, Tracked>();
  /** By the ID of an open notice, the steady time since which its incident is known to be gone. */
  #goneSince = new Map<string, number>();
  /** By the ID of an open notice. */
  #easing = new Map<string, Easing>();
  #incidents: readonly Incident[] = [];
  #restartsUntil = -Infinity;

  constructor(deps: TrackerDeps) {
    this.#deps = deps;
  }

  /** The incidents of the last observation that deserve an alert. */
  get reportable(): Incident[] {
    return this.#incidents.filter((incident) => levelOf(incident) > 0).slice(0, maxReportable);
  }

  /** The titles of the unplanned incidents other than this one. */
  titlesBesides(incident: string): string[] {
    return this.#incidents.flatMap(({ id, planned, severity, title }) =>
      id === incident || planned || severity === "info" ? [] : [title],
    );
  }

  /** IDs of all incidents that last, including those that a larger incident explains. */
  get lasting(): string[] {
    return this.#incidents.flatMap(({ id, absorbs, symptoms }) => [
      id,
      ...absorbs,
      ...symptoms.map((code) => `symptom:${code}`),
    ]);
  }

  observe({ incidents, isComplete, hiddenNodes }: Observation, { notices }: Ledger): void {
    const now = this.#deps.steadyNow();
    this.#incidents = incidents;
    for (const [id, { lastSeen }] of this.#tracked) if (now - lastSeen > gapMs) this.#tracked.delete(id);
    for (const incident of this.reportable) {
      const before = this.#tracked.get(incident.id);
      const hasWorsened = before === undefined || levelOf(incident) > levelOf(before.incident);
      this.#tracked.set(incident.id, {
        incident,
        firstSeen: before?.firstSeen ?? now,
        levelSince: hasWorsened ? now : before.levelSince,
        lastSeen: now,
      });
    }
    const { lasting } = this;
    const isHidden = ({ nodes, members }: Notice): boolean =>
      nodes.length > 0 &&
      // The notice of an earlier version has only names.
      (members?.every((member) => hiddenNodes.some(({ id }) => id === member)) ??
        nodes.every((node) => hiddenNodes.some(({ name }) => name === node)));
    const gone = notices.filter(
      (notice) =>
        isComplete && notice.event !== "resolved" && !lasting.includes(notice.incident) && !isHidden(notice),
    );
    this.#goneSince = new Map(gone.map(({ id }) => [id, this.#goneSince.get(id) ?? now]));
    this.#easing = new Map(notices.map((notice) => [notice.id, this.#easingOf(notice, isComplete)]));
  }

  /** Some member is restarting daemons one at a time. */
  noteRestarts(): void {
    this.#restartsUntil = Math.max(this.#restartsUntil, this.#deps.steadyNow() + restartsValidMs);
  }

  /** An incident that another member still sees is not resolved. */
  seenElsewhere(incidents: readonly string[], { notices }: Ledger): void {
    for (const { id, incident } of notices) if (incidents.includes(incident)) this.#goneSince.delete(id);
  }

  /** The notices that the ledger lacks. `channels` are the IDs of the channels that exist now. */
  dueNotices(ledger: Ledger, reporter: MemberRef, channels: readonly string[]): Notice[] {
    const latest = new Map(ledger.notices.map((notice) => [notice.incident, notice]));
    return [
      ...this.reportable.flatMap(({ id }) => this.#opening(id, latest.get(id), reporter, channels) ?? []),
      ...ledger.notices.flatMap((notice) => this.#resolution(notice, ledger) ?? []),
    ];
  }

  /** Each member judges this by its own view only, so that members whose views differ do not contradict each other. */
  #easingOf(notice: Notice, isComplete: boolean): Easing {
    const now = this.#deps.steadyNow();
    const before = this.#easing.get(notice.id);
    const seen = isComplete ? this.#tracked.get(notice.incident) : undefined;
    const level = seen === undefined ? notice.level : levelOf(seen.incident);
    const since = before?.level === level ? before.since : now;
    const baseline = before?.baseline ?? notice.level;
    return { level, since, baseline: now - since >= easedAfterMs ? Math.min(baseline, level) : baseline };
  }

  #opening(
    id: string,
    last: Notice | undefined,
    reporter: MemberRef,
    channels: readonly string[],
  ): Notice | null {
    const tracked = this.#tracked.get(id);
    if (tracked === undefined) return null;
    const { incident, firstSeen, levelSince } = tracked;
    const open = last?.event === "resolved" ? undefined : last;
    const ageMs = this.#deps.steadyNow() - (open === undefined ? firstSeen : levelSince);
    const isRestart = this.#deps.steadyNow() < this.#restartsUntil && followsFromRestart(incident);
    const reported = open === undefined ? 0 : (this.#easing.get(open.id)?.baseline ?? open.level);
    const isDataUnknown = incident.data?.state === "unknown";
    const waitMs = isDataUnknown && this.#deps.hasQuorum() ? openWithUnknownDataAfterMs : openAfterMs;
    if (ageMs < (isRestart ? openDuringRestartsAfterMs : waitMs) || levelOf(incident) <= reported)
      return null;
    const reporterId = open === undefined ? reporter.id : open.reporterId;
    const began = this.#deps.now() - ageMs;
    const at = new Date(began).toISOString();
    return {
      ...this.#successorOf(last),
      incident: id,
      event: open === undefined ? "opened" : "worsened",
      level: levelOf(incident),
      code: incident.code.slice(0, 64),
      severity: incident.severity === "error" ? "error" : "warning",
      title: shortened(incident.title, 300),
      body: shortened(incidentBody(incident) + (isDataUnknown ? `\n${unknownDataNote}` : ""), 3000),
      nodes: incident.nodes.slice(0, 16),
      ...(incident.members?.length === incident.nodes.length && { members: incident.members.slice(0, 16) }),
      reporter: open?.reporter ?? reporter.name,
      ...(reporterId !== undefined && { reporterId }),
      hadQuorum: open?.hadQuorum ?? this.#deps.hasQuorum(),
      since: open?.since ?? at,
      at,
      recurring: open?.recurring ?? (last !== undefined && began - Date.parse(last.at) < recurrenceMs),
      recipients: channels,
    };
  }

  #resolution(open: Notice, ledger: Ledger): Notice | null {
    const goneMs = this.#deps.steadyNow() - (this.#goneSince.get(open.id) ?? Infinity);
    if (goneMs < (open.recurring ? resolveRecurringAfterMs : resolveAfterMs)) return null;
    return {
      ...open,
      ...this.#successorOf(open),
      event: "resolved",
      body: "",
      at: new Date(this.#deps.now() - goneMs).toISOString(),
      recipients: wasReportedByOtherSide(open, ledger) ? [] : union(open.recipients, open.delivered),
    };
  }

  /** The version follows the clock, so that a member with an outdated ledger still writes the later notice. */
  #successorOf(last: Notice | undefined): Pick<Notice, "id" | "version" | "delivered" | "unconfirmed"> {
    const version = Math.max((last?.version ?? 0) + 1, Math.floor(this.#deps.now()));
    return { id: randomUUID(), version, delivered: [], unconfirmed: {} };
  }
}

/**
 * A member whose cable is pulled reports a lost quorum, but cannot deliver that. The others report the member as failed.
 * The user already knows of this failure, so the isolated member's version of it is dropped.
 */
function wasReportedByOtherSide(open: Notice, { notices }: Ledger): boolean {
  if (open.hadQuorum || open.delivered.length > 0) return false;
  return notices.some(
    ({ hadQuorum, nodes, members, since }) =>
      hadQuorum &&
      (members && open.reporterId ? members.includes(open.reporterId) : nodes.includes(open.reporter)) &&
      Math.abs(Date.parse(since) - Date.parse(open.since)) < sameFailureMs,
  );
}

function shortened(text: string, maxLength: number): string {
  return text.length <= maxLength ? text : `${text.slice(0, maxLength - 3).toWellFormed()}...`;
}
