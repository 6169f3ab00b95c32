import type { MemberStatus } from "../../../../api/contract/mesh-status.ts";
import { shellWord } from "../../../../ids/shell-word.ts";
import { isElecting } from "../../../cluster/mesh/election.ts";
import { listed } from "../../../storage/capacity/words.ts";
import { isDataUnavailable } from "../data-effect.ts";
import { healingOf } from "../healing.ts";
import {
  checksOfDaemon,
  checksOfOsd,
  fileSystemEffect,
  notAnswering,
  serviceEffect,
  servingNodes,
  slowPings,
  slowRequests,
} from "../service-effect.ts";
import { type Cause, cephNoticesMs, type Rule, type Situation } from "../situation.ts";
import { hasCode, type Symptom, withCodes } from "../symptoms.ts";
import { actionOf, problemAndRemedy, roughly, sentence } from "../words.ts";

const noMonitors = ["NO_ANSWER", "MONITORS_SILENT"];
const shutdownStates = ["CLUSTER_SHUT_DOWN", "CLUSTER_STARTING"];
/** If Ceph has not answered this long after a shutdown has ended, a host or a monitor has failed to start. */
const longestStartMs = 600_000;
/** A standby metadata server takes over within this time, also if it must wait for a client that has vanished. */
const longestTakeoverMs = 300_000;

/** During a planned shutdown and the start after it, every host and daemon may be down. */
export const shutdown: Rule = (situation) => {
  const { symptoms, mesh } = situation;
  const [state] = withCodes(symptoms, ...shutdownStates);
  if (state === undefined || situation.silentStartMs >= longestStartMs) return [];
  const { problem, remedy } = problemAndRemedy(state.text);
  const { explains, absorbs } = outageOf(situation, mesh.members);
  const data = situation.data();
  const offline = "Your data stays on the disks, but is offline until Ceph has started again.";
  const others = withCodes(symptoms, "QUORUM_LOST", "OSDMAP_FLAGS", "OSD_FLAGS", ...noMonitors);
  return [
    {
      id: "shutdown",
      code: state.code,
      title: sentence(problem),
      data: data?.state === "blocked" ? { ...data, text: offline } : data,
      action: actionOf(remedy ?? "wait until all members are back"),
      planned: true,
      absorbs: ["quorum", "monitors", ...mesh.members.map(hostId), ...absorbs],
      explains: [state, ...explains, ...others],
    },
  ];
};

/** Members that fail together, as behind one switch or power strip, are one incident once the majority is lost. */
export const lostMajority: Rule = (situation) => {
  const { mesh, silent, down, symptoms } = situation;
  const voters = mesh.members.filter(({ voter }) => voter);
  const online = voters.filter((voter) => !silent.includes(voter));
  if (mesh.lease.quorum !== "lost" || online.length * 2 > voters.length) return [];
  const names = silent.map(({ name }) => name).sort();
  const isAlone = silent.length === mesh.members.length - 1;
  const check =
    down.length === 0
      ? `Start microcephd on ${listed(names)}, where Ceph is still running.`
      : `Check the power and the network of ${listed(names)}${isAlone ? `, and the network of ${mesh.self.name}` : ""}.`;
  const outdated = silent.filter((member) => member.outdated).map(({ name }) => name);
  const others = names.filter((name) => !outdated.includes(name));
  const { explains, absorbs, services } = outageOf(situation, down);
  return [
    {
      id: "quorum",
      code: "QUORUM_LOST",
      severity: "error",
      title: `${listed(names)} ${names.length === 1 ? "does" : "do"} not answer, so the cluster has lost its majority and cannot make changes.`,
      data: situation.data(),
      services,
      automatic: "The cluster continues by itself as soon as most voters are back.",
      action: {
        text:
          outdated.length > 0
            ? `Upgrade MicroCeph Mesh on ${listed(outdated)}, where the installed version is too old for this cluster.${others.length > 0 ? ` Check the power, the network and microcephd of ${listed(others)}.` : ""}`
            : `${check} Only if the hosts are permanently lost, run \`microceph cluster recover --dry-run\`.`,
        command: null,
      },
      nodes: names,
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
        title: `${name} runs a version of MicroCeph Mesh that is too old for this cluster, so the other members refuse it.`,
        data: situation.data(),
        services: outage.services,
        automatic: `${name} rejoins by itself after the upgrade.`,
        action: { text: `Upgrade MicroCeph Mesh on ${name}.`, command: null },
        nodes: [name],
        absorbs: [hostId(member), ...outage.absorbs],
        explains: [...withCodes(situation.symptoms, "MEMBER_OUTDATED"), ...outage.explains],
      };
    });

export const maintenance: Rule = (situation, open) =>
  situation.mesh.members
    .filter((member) => isMaintainedByOperator(situation, member))
    .map((member): Cause => {
      const { name, handle } = member;
      const isOff = situation.silent.includes(member);
      const disks = situation.stopped.filter(({ node }) => node === name);
      const outage = outageOf(situation, isOff ? [member] : []);
      const data = isOff || disks.length > 0 ? situation.data() : null;
      const offMs = isOff && member.lastSeen !== null ? situation.now - Date.parse(member.lastSeen) : 0;
      const isTakeoverStuck = offMs >= longestTakeoverMs && fileSystemEffect(situation).length > 0;
      return {
        id: `maintenance:${handle}`,
        code: "IN_MAINTENANCE",
        severity: "info",
        title: `${name} is in maintenance${isOff ? " and does not answer" : ""}.`,
        data,
        services: outage.services,
        action: {
          text: isOff ? `When you are done, start ${name} and run:` : "When you are done, run:",
          command: `microceph cluster maintenance exit ${shellWord(name)}`,
        },
        nodes: [name],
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
function isMaintainedByOperator({ symptoms }: Situation, { name, maintenance }: MemberStatus): boolean {
  if (!maintenance || !hasCode(symptoms, ...shutdownStates)) return maintenance === true;
  return withCodes(symptoms, "IN_MAINTENANCE").some(({ text }) => text.startsWith(`${name} `));
}

export const silentHosts: Rule = (situation) =>
  situation.silent.map((member) =>
    situation.down.includes(member) ? hostDown(situation, member) : daemonDown(situation, member),
  );

function hostDown(situation: Situation, member: MemberStatus): Cause {
  const { name, lastSeen } = member;
  const disks = situation.disks.filter(({ node }) => node === name);
  const own = situation.services.filter(({ nodes, isStarting }) => isStarting || nodes.includes(name));
  const moved = own.filter(({ movable }) => movable.includes(name)).map(({ title }) => title);
  const secondsAway = lastSeen === null ? 0 : (situation.now - Date.parse(lastSeen)) / 1000;
  const wait = roughly(situation.delays.moveService - secondsAway);
  const automatic = [
    healingOf(situation, disks) ?? [],
    moved.length === 0 ? [] : `Another member takes over the host's ${listed(moved)} within ${wait}.`,
  ].flat();
  return {
    id: hostId(member),
    code: "HOST_DOWN",
    severity: own.some((service) => servingNodes(situation, service).length === 0) ? "error" : "warning",
    title: `Host ${name} does not answer.`,
    data: situation.data(),
    automatic: automatic.length === 0 ? null : automatic.join(" "),
    action: {
      text: `Check the power and the network of ${name}, and start the host. Only if it is permanently lost, run \`microceph cluster remove ${shellWord(name)} --dead\`.`,
      command: null,
    },
    nodes: [name],
    ...outageOf(situation, [member]),
  };
}

function daemonDown(situation: Situation, member: MemberStatus): Cause {
  const { snap, symptoms, mesh, quorum } = situation;
  // The status counts the monitor of a silent member as down, although Ceph still has it in quorum.
  const isMonitorMiscounted = quorum.includes(member.handle) && quorum.length === mesh.monitors?.total;
  return {
    id: hostId(member),
    code: "DAEMON_DOWN",
    title: `microcephd on ${member.name} does not answer, but Ceph is still running there.`,
    data: situation.data(),
    action: {
      text: `Run this on ${member.name}:`,
      command: snap === undefined ? "systemctl restart microcephd" : `snap restart ${snap}.daemon`,
    },
    nodes: [member.name],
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
      ({ subject }) => subject?.node === member.name,
    );
    const first = own.at(-1);
    if (first === undefined) return [];
    const { problem, remedy } = problemAndRemedy(first.text);
    const { explains, absorbs } = outageOf(situation, [member]);
    return [
      {
        id: `network:${member.handle}`,
        code: first.code,
        title: sentence(problem),
        data: situation.data(),
        action: actionOf(remedy ?? `check the network of ${member.name}`),
        nodes: [member.name],
        absorbs,
        explains: [...own, ...explains],
      },
    ];
  });

function hostId({ handle }: MemberStatus): string {
  return `host:${handle}`;
}

function osdSymptoms({ symptoms }: Situation, disks: readonly { readonly osd: number }[]): Symptom[] {
  return withCodes(symptoms, ...checksOfOsd, "OSD_STOPPED").filter(
    ({ daemon }) => daemon === undefined || disks.some(({ osd }) => daemon === `osd.${osd}`),
  );
}

/** Everything that follows when the Ceph daemons of these members are down. */
function outageOf(
  situation: Situation,
  members: readonly MemberStatus[],
): { explains: Symptom[]; absorbs: string[]; services: string[] } {
  const { symptoms, mesh, now } = situation;
  if (members.length === 0) return { explains: [], absorbs: [], services: [] };
  const isTheirs = (node: string | undefined): boolean => members.some(({ name }) => name === node);
  const disks = situation.disks.filter(({ node }) => isTheirs(node));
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
      ...withCodes(symptoms, notAnswering).filter(({ subject }) => isTheirs(subject?.node)),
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
        .filter(({ nodes, isStarting }) => isStarting || nodes.some(isTheirs))
        .map((one) => serviceEffect(situation, one)),
      ...(kinds.includes("mds") ? fileSystemEffect(situation) : []),
    ],
  };
}

/** Whether each host or OSD with a flag is in maintenance. Before the details are read, that is assumed. */
function areFlagsOfMaintenance({ details, mesh, disks }: Situation): boolean {
  const maintained = mesh.members.filter((member) => member.maintenance);
  const targets = maintained.flatMap(({ name, handle }) => [
    `host ${handle}`,
    ...disks.filter(({ node }) => node === name).map(({ osd }) => `osd.${osd}`),
  ]);
  return (details.OSD_FLAGS ?? []).every((line) => targets.some((one) => line === `${one} has flags noout`));
}
