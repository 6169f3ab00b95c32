import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { type Condition, hasCode } from "#health/condition.ts";
import type { WithLogLines } from "#health/log-quote.ts";
import { isHung } from "#health/osd-faults.ts";
import { say, type Text } from "#health/text.ts";
import type { Incident } from "./contract.ts";
import { type DataEffect, dataEffect } from "./data-effect.ts";
import type { DiskFacts, IncidentFacts } from "./facts.ts";
import { hasServiceOutage } from "./service-effect.ts";
import { symptomsOf } from "./symptoms.ts";

/** The facts, and the conclusions that several rules need. */
export interface Situation extends IncidentFacts {
  readonly symptoms: readonly Condition[];
  /** The members that do not answer. */
  readonly silent: readonly MemberStatus[];
  /** The silent members whose Ceph daemons must be assumed to be down too. */
  readonly down: readonly MemberStatus[];
  /** The OSDs that do not serve. */
  readonly stopped: readonly DiskFacts[];
  /** The state of the data in the whole cluster; null without disks. It is computed on first use. */
  readonly data: () => DataEffect | null;
}

/** `id` is null for a host that Ceph knows, but that is not a member. */
export interface Host {
  readonly id: string | null;
  readonly name: string;
}

/** An incident before its texts are rendered. The symptoms that it explains can raise its severity. */
export interface Cause
  extends Pick<Incident, "id" | "code">,
    WithLogLines,
    Partial<Pick<Incident, "severity" | "planned" | "local" | "absorbs">> {
  readonly title: Text;
  readonly evidence?: readonly Text[];
  readonly data?: DataEffect | null;
  readonly services?: readonly Text[];
  readonly automatic?: Text | null;
  readonly advice: Text;
  /** What to do if the advice does not help. A terminal appends it, and the page shows it on request. */
  readonly fallback?: Text | undefined;
  /** True if the evidence or the advice may name users' files. The title never does. */
  readonly namesFiles?: true;
  readonly nodes?: readonly Host[];
  readonly explains: readonly Condition[];
}

/** `open` has the symptoms that no earlier rule explains. */
export type Rule = (situation: Situation, open: readonly Condition[]) => Cause[];

/** Ceph marks the OSDs of a dead host down within this time (osd_heartbeat_grace and one heartbeat). */
export const cephNoticesMs = 30_000;

export function situationOf(facts: IncidentFacts): Situation {
  const silent = facts.mesh.members.filter((member) => isSilent(member, facts));
  const { systemDiskFaults } = facts;
  const down = silent.filter((member) => systemDiskFaults.has(member.id) || !isCephRunningOn(member, facts));
  // OSDs can keep running after their host's system disk has failed, so their state is read from the OSD map.
  const off = down.filter(({ id }) => !systemDiskFaults.has(id));
  const stopped = facts.disks.filter(({ member, map, process, fault }) => {
    if (map?.up === false || off.some(({ id }) => id === member)) return true;
    const isStopped = isHung(fault) || (process !== null && process !== "running");
    return isStopped && !silent.some(({ id }) => id === member);
  });
  const symptoms = symptomsOf(facts);
  let effect: DataEffect | null | undefined;
  const data = (): DataEffect | null => {
    effect ??= dataEffect(facts, symptoms, stopped, hasServiceOutage({ ...facts, symptoms, down }));
    return effect;
  };
  return { ...facts, symptoms, silent, down, stopped, data };
}

/** A member is suspect after one lost packet, and while this daemon starts, so Ceph must confirm the suspicion. */
function isSilent(member: MemberStatus, facts: IncidentFacts): boolean {
  if (member.presence !== "suspect") return member.presence !== "alive";
  return (
    (member.voter && hasCode(facts.conditions, "QUORUM_LOST")) || daemonsUp(member, facts).includes(false)
  );
}

/** Whether only microcephd is gone: Ceph has had the time to miss the member's daemons, and does not. */
function isCephRunningOn(member: MemberStatus, facts: IncidentFacts): boolean {
  const { health } = facts;
  if (health === null || health.answers === false) return false;
  const isConfirmed =
    member.lastSeen === null || Date.parse(health.asOf) - Date.parse(member.lastSeen) >= cephNoticesMs;
  if (!isConfirmed && !facts.installing?.includes(member.handle)) return false;
  // A monitor must answer to stay in quorum, but an OSD stays marked up until enough others report it.
  if (member.services.includes("mon") && facts.quorum.length > 0) return facts.quorum.includes(member.handle);
  const flags = [...health.checks.map(({ summary }) => summary), ...(facts.details.OSD_FLAGS ?? [])];
  return !flags.some((line) => /\bnodown\b/.test(line)) && daemonsUp(member, facts).includes(true);
}

/** For each OSD and the monitor of a member, whether Ceph counts it as running. */
function daemonsUp({ id, handle, services }: MemberStatus, { disks, quorum }: IncidentFacts): boolean[] {
  return [
    ...disks.flatMap(({ member, map }) => (member === id && map !== null ? [map.up] : [])),
    ...(services.includes("mon") && quorum.length > 0 ? [quorum.includes(handle)] : []),
  ];
}

/** The member that Ceph knows by this handle. */
export function hostOfHandle({ mesh }: Pick<IncidentFacts, "mesh">, handle: string): Host {
  return mesh.members.find((member) => member.handle === handle) ?? { id: null, name: handle };
}

/** Whether the symptom is a crash of an OSD on a disk that has since been replaced or removed. */
export function isFormerCrash({ formerCrashes }: IncidentFacts, { quoted = "" }: Condition): boolean {
  return formerCrashes.includes(quoted);
}

export function hostOfDisk({ member, node }: DiskFacts): Host {
  return { id: member, name: node };
}

/** The title and the advice of an incident whose cause is one of our conditions. */
export function wordingOf({ problem, advice }: Condition): Pick<Cause, "title" | "advice"> {
  return { title: problem, advice: advice ?? say`No action is needed.` };
}
