import type { MemberStatus } from "../../../../api/contract/mesh-status.ts";
import { slowPings, slowRequests } from "../../../../health/ceph-checks.ts";
import { type Condition, hasCode, withCodes } from "../../../../health/condition.ts";
import { reinstallAndTakeBack } from "../../../../health/reinstall-advice.ts";
import { clause, mayRun, recommend, run, say, type Text } from "../../../../health/text.ts";
import { isElecting } from "../../../cluster/mesh/election.ts";
import type { ServiceFacts } from "../../../cluster/services/redundancy.ts";
import {
  dependableVoters,
  lacksMajority,
  withDiskFaults,
} from "../../../cluster/services/system-disk/dependable-voters.ts";
import type { SystemDiskFault } from "../../../cluster/services/system-disk/fault-report.ts";
import { slowDisksText } from "../../../storage/capacity/survival.ts";
import { listed } from "../../../storage/capacity/words.ts";
import { isDataUnavailable } from "../data-effect.ts";
import { healingOf } from "../healing.ts";
import { announcedTime } from "../roughly.ts";
import {
  checksOfDaemon,
  checksOfOsd,
  fileSystemEffect,
  holdsVirtualIp,
  notAnswering,
  serviceEffect,
  serviceName,
  servingNodes,
} from "../service-effect.ts";
import { type Cause, cephNoticesMs, type Rule, type Situation, wordingOf } from "../situation.ts";

export const noMonitors = ["NO_ANSWER", "MONITORS_SILENT"];
export const shutdownStates = ["CLUSTER_SHUT_DOWN", "CLUSTER_STARTING"];
/** A standby metadata server takes over within this time, also if it must wait for a client that has vanished. */
const longestTakeoverMs = 300_000;
/** Under load, the shares have needed up to 45 seconds to follow the virtual IP. */
const overdueFailoverMs = 120_000;

/** Members that fail together, as behind one switch or power strip, are one incident once the majority is lost. */
export const lostMajority: Rule = (situation) => {
  const { mesh, silent, down, symptoms } = situation;
  const voters = mesh.members.filter(({ voter }) => voter);
  const online = voters.filter((voter) => !silent.includes(voter));
  if (mesh.lease.quorum !== "lost" || online.length * 2 > voters.length) return [];
  const nodes = silent.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const names = nodes.map(({ name }) => name);
  const isAlone = silent.length === mesh.members.length - 1;
  const hasFailedDisk = ({ id }: MemberStatus): boolean => situation.systemDiskFaults.has(id);
  const broken = nodes.filter(hasFailedDisk).map(({ name }) => name);
  const unexplained = names.filter((name) => !broken.includes(name));
  const restart = down.every(hasFailedDisk)
    ? `Start microcephd on ${listed(unexplained)}, where Ceph is still running.`
    : `Check the power and the network of ${listed(unexplained)}${isAlone && broken.length === 0 ? `, and the network of ${mesh.self.name}` : ""}.`;
  const check = [
    ...(unexplained.length > 0 ? [restart] : []),
    ...(broken.length > 0 ? [`Check the system disk of ${listed(broken)}.`] : []),
  ].join(" ");
  const outdated = silent.filter((member) => member.outdated).map(({ name }) => name);
  const others = nodes.filter((member) => !member.outdated).map(({ name }) => name);
  const { explains, absorbs, services } = outageOf(situation, down);
  return [
    {
      id: "quorum",
      code: "QUORUM_LOST",
      severity: "error",
      title: say`${listed(names)} ${names.length === 1 ? "does" : "do"} not answer, so the cluster has lost its majority and cannot make changes.`,
      data: situation.data(),
      services,
      automatic: say`The cluster continues by itself as soon as most voters are back.`,
      advice:
        outdated.length > 0
          ? say`Upgrade MicroCeph Mesh on ${listed(outdated)}, where the installed version is too old for this cluster.${others.length > 0 ? ` Check the power, the network and microcephd of ${listed(others)}.` : ""}`
          : say`${check} Only if the {hosts|nodes} are permanently lost, ${mayRun("previewRecovery")}.`,
      nodes,
      absorbs: ["monitors", ...silent.map(hostId), ...absorbs],
      explains: [...explains, ...withCodes(symptoms, "QUORUM_LOST", "MEMBER_FAILED", ...noMonitors)],
    },
  ];
};

/** A member that is refused for its version looks like a silent one, but neither a restart nor a removal helps. */
export const outdatedHosts: Rule = (situation) =>
  situation.mesh.members
    .filter(({ outdated }) => outdated)
    .map((member): Cause => {
      const { name, handle } = member;
      const outage = outageOf(situation, situation.down.includes(member) ? [member] : []);
      return {
        id: `version:${handle}`,
        code: "MEMBER_OUTDATED",
        title: say`${name} runs a version of MicroCeph Mesh that is too old for this cluster, so the other {members|nodes} refuse it.`,
        data: situation.data(),
        services: outage.services,
        automatic: say`${name} rejoins by itself after the upgrade.`,
        advice: say`Upgrade MicroCeph Mesh on ${name}.`,
        nodes: [member],
        absorbs: [hostId(member), ...outage.absorbs],
        explains: [...withCodes(situation.symptoms, "MEMBER_OUTDATED"), ...outage.explains],
      };
    });

/** If a silent member's disks have appeared on another member, neither starting nor removing the silent one helps. */
export const movedHosts: Rule = (situation) =>
  withCodes(situation.symptoms, "HOST_REINSTALLED", "DISKS_MOVED").flatMap((state) => {
    const member = situation.mesh.members.find(({ id }) => id === state.subject.member?.id);
    if (member === undefined) return [];
    const cause = { id: `moved:${member.handle}`, code: state.code, ...wordingOf(state) };
    return explainedOutage(situation, member, state, cause);
  });

/** A host that was taken back, and then boots from its old system disk, appears as a removed node with its name and address. */
export const oldSystems: Rule = (situation) =>
  withCodes(situation.symptoms, "REMOVED_NODE").flatMap((removed) => {
    const { member: old, address = "" } = removed.subject;
    const member = situation.down.find((one) => one.name === old?.name && one.addresses.includes(address));
    if (member === undefined) return [];
    const { name, handle } = member;
    return explainedOutage(situation, member, removed, {
      id: `old-system:${handle}`,
      code: "OLD_SYSTEM_RUNNING",
      title: say`${name} does not answer, and a former installation of ${name} is running instead.`,
      advice: say`${name} has probably started from its old system disk. Disconnect that disk, and start ${name} from its current system.`,
    });
  });

/** The outage of a member, for which `symptom` gives a better explanation than a failure or a maintenance. */
function explainedOutage(
  situation: Situation,
  member: MemberStatus,
  symptom: Condition,
  cause: Pick<Cause, "id" | "code" | "title" | "advice">,
): Cause {
  const { explains, absorbs, services } = outageOf(situation, [member]);
  // Moving the OSDs' disks does not move the backups, so their incident keeps its own advice.
  const backups = withCodes(situation.symptoms, "BACKUP_STOPPED").filter(
    ({ subject }) => cause.code !== "DISKS_MOVED" && subject.member?.id === member.id,
  );
  const stopped = backups.length > 0 ? [say`The backups that run on ${member.name} have stopped.`] : [];
  const disks = situation.stopped.filter((disk) => disk.member === member.id);
  const isServiceOffline = situation.services.some(
    (one) => one.nodes.some(({ id }) => id === member.id) && servingNodes(situation, one).length === 0,
  );
  return {
    ...cause,
    severity: isServiceOffline ? "error" : "warning",
    data: situation.data(),
    services: [...services, ...stopped],
    automatic: healingOf(situation, disks),
    nodes: [member],
    absorbs: [hostId(member), `maintenance:${member.handle}`, ...absorbs],
    explains: [symptom, ...explains, ...backups],
  };
}

export const maintenance: Rule = (situation, open) =>
  situation.mesh.members
    .filter((member) => isMaintainedByOperator(situation, member))
    .map((member): Cause => {
      const { id, name, handle } = member;
      const isOff = situation.silent.includes(member);
      const disks = situation.stopped.filter((disk) => disk.member === id);
      const outage = outageOf(situation, isOff ? [member] : []);
      const data = isOff || disks.length > 0 ? situation.data() : null;
      const offMs = isOff && member.lastSeen !== null ? situation.now - Date.parse(member.lastSeen) : 0;
      const isTakeoverStuck = offMs >= longestTakeoverMs && fileSystemEffect(situation).length > 0;
      return {
        id: `maintenance:${handle}`,
        code: "IN_MAINTENANCE",
        severity: "info",
        title: say`${name} is in maintenance${isOff ? " and does not answer" : ""}.`,
        data,
        services: outage.services,
        advice: say`When you are done, ${isOff ? `start ${name} and ` : ""}${run("endMaintenance", { member: { id, name } })}`,
        nodes: [member],
        planned: !isDataUnavailable(situation, data) && !isTakeoverStuck,
        absorbs: [hostId(member), ...outage.absorbs, ...disks.map(({ osd }) => `osd:${osd}`)],
        explains: [
          ...outage.explains,
          ...(disks.length > 0 ? osdSymptoms(situation, disks) : []),
          ...withCodes(open, "IN_MAINTENANCE"),
          ...(areFlagsOfMaintenance(situation) ? withCodes(open, "OSD_FLAGS") : []),
        ],
      };
    });

/** A shutdown puts every member into maintenance too, but raises no condition for that, and ends it by itself. */
function isMaintainedByOperator({ symptoms }: Situation, { id, maintenance }: MemberStatus): boolean {
  if (!maintenance || !hasCode(symptoms, ...shutdownStates)) return maintenance === true;
  return withCodes(symptoms, "IN_MAINTENANCE").some(({ subject }) => subject.member?.id === id);
}

export const silentHosts: Rule = (situation) =>
  situation.silent.map((member) => {
    const fault = situation.systemDiskFaults.get(member.id);
    if (fault !== undefined) return systemDiskFailed(situation, member, fault);
    return situation.down.includes(member) ? hostDown(situation, member) : daemonDown(situation, member);
  });

/** The guard has taken the running host out of service, which affects the cluster as if the host were down. */
function systemDiskFailed(situation: Situation, member: MemberStatus, fault: SystemDiskFault): Cause {
  const { name } = member;
  const cause = hostDown(situation, member);
  return {
    ...cause,
    explains: [...cause.explains, ...monitorCrashes(situation, member)],
    code: "SYSTEM_DISK_FAILED",
    title: say`${diskFaultOf(name, fault)}, so the {host|node} is running but out of service.`,
    advice:
      fault === "hang"
        ? say`${name} rejoins by itself if the disk responds again. Otherwise, switch ${name} off, check the disk's cables, and switch it on. ${replaceSystemDisk(member)}`
        : say`Switch ${name} off, check the disk's cables, and switch it on. It then rejoins by itself. ${replaceSystemDisk(member)}`,
  };
}

/** The guard leaves a voter online while too few other voters are fit. */
export const votersWithFailedDisks: Rule = (situation, open) =>
  situation.mesh.members.flatMap((member): Cause[] => {
    const { mesh, silent, voterDiskFaults } = situation;
    const { id, name, handle } = member;
    const fault = voterDiskFaults.get(id);
    if (fault === undefined || silent.includes(member)) return [];
    const absent = silent.filter(({ voter }) => voter).map((one) => one.name);
    const first = absent.length > 0 ? `Bring ${listed(absent)} back first. Then switch` : "Switch";
    // Its monitor cannot write either, so the network is not the likely cause if the monitors fall silent.
    const blocksMonitors = member.services.includes("mon") && hasCode(open, ...noMonitors);
    return [
      {
        id: hostId(member),
        code: "SYSTEM_DISK_FAILED",
        severity: "error",
        title: say`${diskFaultOf(name, fault)}.`,
        data: blocksMonitors ? situation.data() : null,
        services: [
          blocksMonitors
            ? say`If the monitors have lost their quorum, all reads and writes wait. Changes to the cluster can stop at any moment.`
            : say`Changes to the cluster, and reads and writes of data, can stop at any moment.`,
        ],
        automatic: say`${name} stays in service until enough other {voters|nodes} are working to continue without it.`,
        advice: say`${first} ${name} off, check the disk's cables, and switch it on. ${replaceSystemDisk(member)}`,
        nodes: [member],
        absorbs: [`service:mon:${handle}`, ...(blocksMonitors ? ["monitors"] : [])],
        explains: [
          ...monitorCrashes(situation, member),
          ...(id === mesh.self.id ? withCodes(open, "VOTER_STOPPED", "VOTER_SILENT") : []),
        ],
      },
    ];
  });

function replaceSystemDisk({ id, name }: MemberStatus): Text {
  return say`If the fault returns, replace its system disk, ${reinstallAndTakeBack({ id, name })}.`;
}

function diskFaultOf(name: string, fault: SystemDiskFault): string {
  return `The system disk of ${name} ${fault === "hang" ? "does not respond" : "cannot be written"}`;
}

/** A monitor aborts when it cannot write its store. */
export function monitorCrashes({ symptoms }: Situation, { handle }: MemberStatus): Condition[] {
  return withCodes(symptoms, "RECENT_CRASH").filter(({ subject }) => subject.daemon === `mon.${handle}`);
}

function hostDown(situation: Situation, member: MemberStatus): Cause {
  const { id, name } = member;
  const disks = situation.stopped.filter((disk) => disk.member === id);
  const own = situation.services.filter(
    ({ nodes, isStarting }) => isStarting || nodes.some((node) => node.id === id),
  );
  // The virtual IP moves at once. The time until the host's instance is replaced would read as the length of the outage.
  const moved = own.filter(
    (one) => one.movable.includes(id) && !(holdsVirtualIp(one) && servingNodes(situation, one).length > 0),
  );
  const following = own.filter((one) => isFailingOver(situation, one));
  const [first, ...others] = [
    following.length === 0 ? null : failoverOf(situation, member, namesOf(following)),
    healingOf(situation, disks),
    moved.length === 0 ? null : takeoverOf(situation, member, moved),
  ].filter((text) => text !== null);
  return {
    id: hostId(member),
    code: "HOST_DOWN",
    severity: own.some((service) => servingNodes(situation, service).length === 0) ? "error" : "warning",
    title: say`{Host|Node} ${name} does not answer.`,
    data: situation.data(),
    automatic: first === undefined ? null : others.reduce((all, text) => say`${all} ${text}`, first),
    advice: say`Check the power and the network of ${name}, and start the {host|node}. If its system disk has failed, ${reinstallAndTakeBack({ id, name })}. Only if the {host|node} is permanently lost, ${mayRun("removeNode", { member: { id, name } })}.`,
    nodes: [member],
    ...outageOf(situation, [member]),
  };
}

function namesOf(services: readonly ServiceFacts[]): Text {
  return say`${listed(services.map((one) => clause(serviceName(one))))}`;
}

/** Whether a gateway that follows the virtual IP is offline, and another member can run it or is starting it. */
function isFailingOver(situation: Situation, service: ServiceFacts): boolean {
  const { standbys, nodes } = service;
  if (standbys === undefined || servingNodes(situation, service).length > 0) return false;
  const holders = situation.services.filter(holdsVirtualIp).flatMap((one) => servingNodes(situation, one));
  return standbys.length > 0 || holders.some(({ id }) => nodes.some((node) => node.id === id));
}

/** When the shares return at the virtual IP; null if that is not known. */
function failoverOf(situation: Situation, { lastSeen }: MemberStatus, gateways: Text): Text | null {
  const obstacle = takeoverObstacle(situation, gateways);
  if (obstacle !== null) return obstacle;
  const slow = slowTakeover(situation, gateways);
  if (slow !== null) return slow;
  const data = situation.data();
  if (lastSeen === null || data?.state === "unknown" || isDataUnavailable(situation, data)) return null;
  return situation.now - Date.parse(lastSeen) < overdueFailoverMs
    ? say`Another {member|node} gets the virtual IP and starts the ${gateways}, so the shares usually return within seconds. On a busy cluster, that can take about a minute.`
    : say`No other {member|node} has started the ${gateways} at the virtual IP yet, although that is overdue.`;
}

/** Null if the voters can decide to move these services. */
function takeoverObstacle({ mesh, health, voterDiskFaults }: Situation, services: Text): Text | null {
  const members = withDiskFaults(mesh.members, (id) => voterDiskFaults.has(id), health?.checks ?? []);
  if (!lacksMajority(dependableVoters(members))) return null;
  return say`No other {member|node} can take over the {host|node}'s ${services} while too few {voters are voting and can write to their system disks|nodes are working}.`;
}

/** No time can be announced while the majority of the voters or of the monitors needs a slow disk. Null otherwise. */
function slowTakeover({ mesh: { members } }: Situation, services: Text): Text | null {
  const isSlow = ({ slowSystemDisk }: MemberStatus): boolean => slowSystemDisk !== undefined;
  const isFit = (one: MemberStatus): boolean => one.presence === "alive" && !one.notVoting && !isSlow(one);
  const needed = [members.filter(({ voter }) => voter), members.filter((one) => one.services.includes("mon"))]
    .filter((role) => 2 * role.filter(isFit).length <= role.length)
    .flatMap((role) => role.filter(isSlow).map(({ name }) => name));
  if (needed.length === 0) return null;
  return say`Another {member|node} takes over the {host|node}'s ${services}, but that can take minutes longer than usual, because ${slowDisksText([...new Set(needed)])}.`;
}

/**
 * When the services of a host that is down will be started elsewhere. No time is announced for the end of that start,
 * because a gateway needs between seconds and minutes, depending on the data disks.
 */
function takeoverOf(situation: Situation, { lastSeen }: MemberStatus, moved: readonly ServiceFacts[]): Text {
  const { now, delays } = situation;
  const waiting = moved.filter(({ isBeingPlaced }) => !isBeingPlaced);
  const services = namesOf(waiting.length > 0 ? waiting : moved);
  const obstacle = takeoverObstacle(situation, services);
  if (obstacle !== null) return obstacle;
  const slow = slowTakeover(situation, services);
  if (slow !== null) return slow;
  if (waiting.length === 0) return say`Another {member|node} is starting the ${services}.`;
  const secondsAway = lastSeen === null ? 0 : (now - Date.parse(lastSeen)) / 1000;
  const wait = announcedTime(delays.moveService - secondsAway);
  return wait === null
    ? say`No other {member|node} has taken over the {host|node}'s ${services} yet, although that is overdue.`
    : say`Another {member|node} starts to take over the {host|node}'s ${services} within ${wait}.`;
}

function daemonDown(situation: Situation, member: MemberStatus): Cause {
  const { symptoms, mesh, quorum } = situation;
  // The status counts the monitor of a silent member as down, although Ceph still has it in quorum.
  const isMonitorMiscounted = quorum.includes(member.handle) && quorum.length === mesh.monitors?.total;
  return {
    id: hostId(member),
    code: "DAEMON_DOWN",
    title: say`microcephd on ${member.name} does not answer, but Ceph is still running there.`,
    data: situation.data(),
    advice: say`Run this on ${member.name}${recommend("restartDaemon")}`,
    nodes: [member],
    explains: withCodes(
      symptoms,
      "MEMBER_FAILED",
      ...(isMonitorMiscounted ? ["MON_DOWN", "MONITORS_FEW"] : []),
    ),
  };
}

/** A member that is reachable, but not in Ceph's network, loses all its Ceph daemons like a host that is down. */
export const disconnectedHosts: Rule = (situation, open) =>
  situation.mesh.members.flatMap((member): Cause[] => {
    const own = withCodes(open, "OUTSIDE_PUBLIC_NETWORK", "NETWORK_LINK_DOWN").filter(
      ({ subject }) => subject.member?.id === member.id,
    );
    const first = own.at(-1);
    if (first === undefined) return [];
    const { explains, absorbs } = outageOf(situation, [member]);
    return [
      {
        id: `network:${member.handle}`,
        code: first.code,
        ...wordingOf(first),
        data: situation.data(),
        nodes: [member],
        absorbs,
        explains: [...own, ...explains],
      },
    ];
  });

export function hostId({ handle }: MemberStatus): string {
  return `host:${handle}`;
}

function osdSymptoms({ symptoms }: Situation, disks: readonly { readonly osd: number }[]): Condition[] {
  return withCodes(symptoms, ...checksOfOsd, "OSD_STOPPED").filter(
    ({ subject: { daemon } }) => daemon === undefined || disks.some(({ osd }) => daemon === `osd.${osd}`),
  );
}

/** Everything that follows when the Ceph daemons of these members are down. */
export function outageOf(
  situation: Situation,
  members: readonly MemberStatus[],
): { explains: Condition[]; absorbs: string[]; services: Text[] } {
  const { symptoms, mesh, now } = situation;
  if (members.length === 0) return { explains: [], absorbs: [], services: [] };
  const isTheirs = (member: string | null | undefined): boolean => members.some(({ id }) => id === member);
  const disks = situation.disks.filter(({ member }) => isTheirs(member));
  const kinds = members.flatMap(({ services }) => services);
  // The monitors elect a new leader, and the voters too, in the first seconds after a host has failed.
  const isRecent = members.some(
    ({ lastSeen }) => lastSeen !== null && now - Date.parse(lastSeen) < cephNoticesMs,
  );
  const codes = [
    "MEMBER_FAILED",
    ...slowRequests,
    ...slowPings,
    ...kinds.flatMap((kind) => checksOfDaemon[kind] ?? []),
    ...(kinds.includes("mon") ? ["MON_DOWN", "MONITORS_FEW"] : []),
    ...(kinds.includes("mon") && isRecent ? ["NO_ANSWER"] : []),
    ...(isElecting(mesh) ? ["QUORUM_LOST"] : []),
  ];
  return {
    explains: [
      ...withCodes(symptoms, ...codes),
      ...(disks.length > 0 ? osdSymptoms(situation, disks) : []),
      ...withCodes(symptoms, notAnswering).filter(({ subject }) => isTheirs(subject.member?.id)),
    ],
    absorbs: [
      ...disks.map(({ osd }) => `osd:${osd}`),
      ...members.flatMap(({ handle, services }) =>
        services.filter((kind) => kind !== "osd").map((kind) => `service:${kind}:${handle}`),
      ),
    ],
    services: [
      ...situation.services
        // A gateway is removed from a failed host before its successor starts, and is offline in between.
        .filter(({ nodes, isStarting }) => isStarting || nodes.some(({ id }) => isTheirs(id)))
        .map((one) => serviceEffect(situation, one)),
      ...(kinds.includes("mds") ? fileSystemEffect(situation) : []),
    ],
  };
}

/** Whether each host or OSD with a flag is in maintenance. Before the details are read, that is assumed. */
function areFlagsOfMaintenance({ details, mesh, disks }: Situation): boolean {
  const maintained = mesh.members.filter((member) => member.maintenance);
  const targets = maintained.flatMap(({ id, handle }) => [
    `host ${handle}`,
    ...disks.filter(({ member }) => member === id).map(({ osd }) => `osd.${osd}`),
  ]);
  return (details.OSD_FLAGS ?? []).every((line) => targets.some((one) => line === `${one} has flags noout`));
}
