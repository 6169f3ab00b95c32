import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { SystemDiskFault } from "#features/cluster/services/system-disk/fault-report.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { type Condition, hasCode, withCodes } from "#health/condition.ts";
import { updateByHand } from "#health/outdated-advice.ts";
import { reinstallAndTakeBack } from "#health/reinstall-advice.ts";
import { mayRun, recommend, say, type Text } from "#health/text.ts";
import { healingOf } from "../healing.ts";
import { hostId, monitorCrashes, noMonitors, outageOf } from "../host-outage.ts";
import { holdsVirtualIp, servingNodes } from "../service-effect.ts";
import { type Cause, type Rule, type Situation, wordingOf } from "../situation.ts";
import { failoverOf, isFailingOver, namesOf, takeoverOf } from "../takeover.ts";

const versionId = ({ handle }: MemberStatus): string => `version:${handle}`;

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
  const readLog = unexplained.length > 0 ? say` If that does not help, ${readDaemonLog(unexplained)}` : "";
  const outdated = silent.filter((member) => member.outdated).map(({ name }) => name);
  const others = nodes.filter((member) => !member.outdated).map(({ name }) => name);
  const { explains, absorbs, services } = outageOf(situation, down);
  return [
    {
      id: "quorum",
      code: "QUORUM_LOST",
      severity: "error",
      title:
        outdated.length > 0
          ? say`${listed(outdated)} ${outdated.length === 1 ? "runs" : "run"} a version that is too old to work with ${mesh.self.name}, so ${mesh.self.name} reaches no majority and cannot make changes.`
          : say`${listed(names)} ${names.length === 1 ? "does" : "do"} not answer, so the cluster has lost its majority and cannot make changes.`,
      data: situation.data(),
      services,
      automatic: say`The cluster continues by itself as soon as most voters are back.`,
      advice:
        outdated.length > 0
          ? say`${updateByHand(listed(outdated))} The earlier version can no longer start on ${mesh.self.name}.${others.length > 0 ? ` Check the power, the network and microcephd of ${listed(others)}.` : ""}`
          : say`${check}${readLog} Only if the {hosts|nodes} are permanently lost, ${mayRun("previewRecovery")}.`,
      nodes,
      absorbs: ["monitors", ...silent.map(hostId), ...silent.map(versionId), ...absorbs],
      explains: [...explains, ...withCodes(symptoms, "QUORUM_LOST", "MEMBER_FAILED", ...noMonitors)],
    },
  ];
};

/** A member that is refused for its version looks like a silent one, but neither a restart nor a removal helps. */
export const outdatedHosts: Rule = (situation) =>
  situation.mesh.members
    .filter(({ outdated }) => outdated)
    .map((member): Cause => {
      const { name } = member;
      const outage = outageOf(situation, situation.down.includes(member) ? [member] : []);
      return {
        id: versionId(member),
        code: "MEMBER_OUTDATED",
        title: say`${name} runs a version of MicroCeph Mesh that is too old for this cluster, so the upgraded {members|nodes} refuse it.`,
        data: situation.data(),
        services: outage.services,
        automatic: say`${name} rejoins by itself after the upgrade.`,
        advice: say`${updateByHand(name)}`,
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
    fallback: undefined,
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
    advice: say`Check the power and the network of ${name}, and start the {host|node}.`,
    fallback: say`If the {host|node} is already running, ${readDaemonLog([name])} If the {host|node}'s system disk has failed, ${reinstallAndTakeBack({ id, name })}. Only if the {host|node} is permanently lost, ${mayRun("removeNode", { member: { id, name } })}.`,
    nodes: [member],
    ...outageOf(situation, [member]),
  };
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
    advice: say`If you have already restarted microcephd, ${readDaemonLog([member.name])} To restart microcephd, run this on ${member.name}${recommend("restartDaemon")}`,
    nodes: [member],
    explains: withCodes(
      symptoms,
      "MEMBER_FAILED",
      ...(isMonitorMiscounted ? ["MON_DOWN", "MONITORS_FEW"] : []),
    ),
  };
}

/** The other members cannot tell a microcephd that refuses to start, as after the loss of its key, from a stopped one. */
function readDaemonLog(names: readonly string[]): Text {
  return say`${mayRun("showDaemonLog")} on ${listed(names)}. If microcephd cannot start, that log says why and what to do.`;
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
