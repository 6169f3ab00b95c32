import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { returnTimeoutMinutes } from "#features/cluster/shutdown/member-return.ts";
import { type Condition, hasCode, withCodes } from "#health/condition.ts";
import { isHung } from "#health/osd-faults.ts";
import { say, type Text } from "#health/text.ts";
import type { DataEffect } from "../data-effect.ts";
import { hostId, noMonitors, outageOf } from "../host-outage.ts";
import { fileSystemEffect, servingNodes } from "../service-effect.ts";
import { type Cause, type Rule, type Situation, wordingOf } from "../situation.ts";
import { settlingMinutes } from "../start-timer.ts";
import { shutdownStates } from "./maintenance.ts";

/** If Ceph has not answered this long after the last progress, a host or a monitor has failed to start. */
const longestSilenceMs = 600_000;
/** The wait for missing members begins again whenever Ceph is silent, so the notice has a limit of its own. */
const longestIdleMs = (returnTimeoutMinutes + settlingMinutes) * 60_000;
/** A host that is busy with starting its daemons can miss heartbeats for this long. */
const longestBusyMs = 90_000;
/** What busy hosts and starting daemons cause, besides the symptoms of daemons that are down. */
const startSymptoms = [
  "HEALTH_UNKNOWN",
  "QUORUM_LOST",
  "VOTER_SILENT",
  "EVENT_LOOP_SLOW",
  "LINK_BROKEN",
  ...noMonitors,
];

type Excused = Required<Pick<Cause, "explains" | "absorbs">>;

/**
 * During a planned shutdown, and while the start after it makes progress, every host and daemon may be down. When the
 * progress stops, only the hosts that are still switched off are excused. Damage is never excused.
 */
export const shutdown: Rule = (situation) => {
  const { symptoms, start } = situation;
  const [state] = withCodes(symptoms, ...shutdownStates);
  // Unfound objects would count as a consequence of the OSDs that are down.
  const hasUnfound = hasCode(symptoms, "OBJECT_UNFOUND");
  if (state === undefined) return lastSteps(situation, start.idleMs !== null && !hasUnfound);
  if (hasUnfound && state.code === "CLUSTER_STARTING") return [];
  const idleMs = start.idleMs ?? 0;
  if (start.silentMs >= longestSilenceMs || idleMs >= longestIdleMs) return [];
  const isSettled = idleMs >= settlingMinutes * 60_000 && !hasCode(symptoms, "NO_ANSWER");
  const switchedOff = situation.silent.filter(
    (member) => member.maintenance && !hasFailed(situation, member),
  );
  const { explains, absorbs } = isSettled ? outage(situation, switchedOff) : startingParts(situation);
  return [
    {
      ...noticeOf(situation),
      code: state.code,
      ...wordingOf(state),
      ...(state.code === "CLUSTER_SHUT_DOWN" && { automatic: null }),
      absorbs,
      explains: [state, ...explains, ...nooutFlag(situation)],
    },
  ];
};

/** When the last OSD is up, metadata servers and gateways are still starting, and Ceph's status is seconds behind. */
function lastSteps(situation: Situation, isStarting: boolean): Cause[] {
  const { start, stopped } = situation;
  const flag = start.ownsNoout ? nooutFlag(situation) : [];
  const parts = isStarting ? startingParts(situation) : { explains: [] };
  const explains = [...parts.explains, ...flag];
  const isWaiting =
    explains.some(({ severity }) => severity !== "info") ||
    (isStarting && stopped.length + offlineServices(situation).length > 0);
  if (!isWaiting) return [];
  return [
    {
      ...noticeOf(situation),
      ...parts,
      code: "CLUSTER_STARTING",
      title: say`The cluster is starting after a shutdown, and is not ready yet.`,
      advice: say`No action is needed. Anything that has not started within ${settlingMinutes} minutes is reported as a problem.`,
      explains,
    },
  ];
}

function startingParts(situation: Situation): Excused {
  const { symptoms, mesh, services } = situation;
  const { explains, absorbs } = outage(
    situation,
    mesh.members.filter((member) => !hasFailed(situation, member)),
  );
  return {
    absorbs: ["quorum", "monitors", ...services.map(({ kind }) => `service:${kind}`), ...absorbs],
    explains: [...explains, ...withCodes(symptoms, ...startSymptoms)],
  };
}

/** A member that the shutdown still waits for is in maintenance. Any other member should be running. */
function hasFailed({ silent, start, now, systemDiskFaults }: Situation, member: MemberStatus): boolean {
  if (systemDiskFaults.has(member.id)) return true;
  const unseenMs = member.lastSeen === null ? start.runningMs : now - Date.parse(member.lastSeen);
  return silent.includes(member) && !member.maintenance && unseenMs >= longestBusyMs;
}

function outage(situation: Situation, members: readonly MemberStatus[]): Excused {
  if (members.length === 0) return { explains: [], absorbs: [] };
  const { explains, absorbs } = outageOf(situation, members);
  const isAnyOff = members.some((member) => situation.silent.includes(member));
  const hung = situation.disks.filter(({ fault }) => isHung(fault)).map(({ osd }) => `osd:${osd}`);
  return {
    absorbs: [...members.map(hostId), ...absorbs.filter((id) => !hung.includes(id))],
    explains: [
      ...explains,
      ...withCodes(situation.symptoms, "SMB_UNREACHABLE", ...(isAnyOff ? ["BACKUP_STOPPED"] : [])),
    ],
  };
}

/** Other flags are the operator's, and `pause` would keep the cluster from serving. */
function nooutFlag({ symptoms }: Situation): Condition[] {
  return withCodes(symptoms, "OSDMAP_FLAGS").filter(({ quoted }) => quoted?.startsWith("noout flag"));
}

function noticeOf(situation: Situation): Pick<Cause, "id" | "data" | "services" | "automatic" | "planned"> {
  const services = offlineServices(situation);
  const data = dataOf(situation, services.length > 0);
  return { id: "shutdown", data, services, automatic: progressOf(situation), planned: true };
}

function offlineServices(situation: Situation): Text[] {
  const offline = situation.services.filter((service) => servingNodes(situation, service).length === 0);
  return [...offline.map(({ outage }) => say`${outage}`), ...fileSystemEffect(situation)];
}

/** Data whose OSDs are up is still out of reach while its file system or its gateway is offline. */
function dataOf(situation: Situation, isServiceOffline: boolean): DataEffect | null {
  const data = situation.data();
  if (data?.state === "blocked")
    return { ...data, text: say`Your data stays on the disks, but is offline until Ceph has started again.` };
  if (!isServiceOffline || (data?.state !== "safe" && data?.state !== "reduced")) return data;
  const text = say`Your data stays on the disks, but some of it is offline until all services have started.`;
  return { state: "blocked", text };
}

function progressOf({ mesh, health, disks, stopped }: Situation): Text {
  const online = mesh.members.filter(({ presence }) => presence === "alive");
  const members = say`Started so far: ${online.length} of ${mesh.members.length} {members|nodes}`;
  if (health === null || health.answers === false) return say`${members}. Ceph does not answer yet.`;
  const up = disks.filter((disk) => disk.map?.up && !stopped.includes(disk));
  return say`${members} and ${up.length} of ${disks.length} {OSDs|disks}.`;
}
