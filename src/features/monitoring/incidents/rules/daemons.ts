import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { isElecting } from "#features/cluster/mesh/election.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { hasCode, type MemberRef, withCodes } from "#health/condition.ts";
import { mayRun, mention, recommend, run, say, type Text } from "#health/text.ts";
import {
  checksOfDaemon,
  fileSystemEffect,
  notAnswering,
  serviceEffect,
  serviceName,
  servingNodes,
} from "../service-effect.ts";
import { type Cause, type Rule, type Situation, wordingOf } from "../situation.ts";
import { isPaused } from "../symptoms.ts";

const daemonTitles: Readonly<Record<string, string>> = {
  mon: "monitor",
  mgr: "manager",
  mds: "metadata server",
};

/** Without this notice, a node that knows nothing yet would list no incident, as if the cluster were healthy. */
export const justStarted: Rule = ({ mesh, health }, open) =>
  withCodes(open, "HEALTH_UNKNOWN").map((notice) => ({
    id: `started:${mesh.self.name}`,
    code: notice.code,
    severity: "info",
    ...wordingOf(notice),
    data: health === null ? { state: "unknown", text: say`The state of your data is not known yet.` } : null,
    local: true,
    explains: [notice],
  }));

/** The voters have no leader, although most of them are online. */
export const noLeader: Rule = ({ mesh }, open) => {
  const explains = withCodes(open, "QUORUM_LOST");
  if (explains.length === 0) return [];
  const nodes = mesh.members.filter(({ voter, presence }) => voter && presence === "alive");
  if (isElecting(mesh)) {
    return [
      {
        id: "quorum",
        code: "ELECTION",
        title: say`The voters are electing a leader.`,
        automatic: say`An election takes a few seconds.`,
        advice: say`No action is needed.`,
        explains,
      },
    ];
  }
  return [
    {
      id: "quorum",
      code: "VOTERS_STALLED",
      title: say`Most voters are online, but their etcd does not answer, so the cluster cannot make changes.`,
      advice: say`Check ${listed(nodes.map(({ name }) => name))} for a full or stalled system disk. To see the free space, on each {host|node} ${run("showFreeSpace")}`,
      nodes,
      explains: [...explains, ...withCodes(open, "VOTER_STOPPED", "VOTER_SILENT")],
    },
  ];
};

/** No monitor answers, although most of their hosts do. */
export const noMonitors: Rule = (situation, open) => {
  const { mesh, exits, symptoms } = situation;
  const explains = withCodes(open, "NO_ANSWER", "MONITORS_SILENT");
  if (explains.length === 0) return [];
  const failed = exits.filter(({ kind }) => kind === "mon");
  const hosts = mesh.members.filter(({ services }) => services.includes("mon"));
  const isStoreLost = hasCode(symptoms, "MONITORS_SILENT") && failed.length >= hosts.length;
  const advice = isStoreLost
    ? say`Correct the errors of the monitors. Only if their stores are lost on every {host|node}, ${mayRun("previewMonitorRebuild")}.`
    : say`If this lasts longer than a minute, check the {hosts|nodes} and the network between them, which must allow TCP ports 3300 and 6789. To see where the monitors run, ${run("explain", { subject: "mon" })}`;
  return [
    {
      id: "monitors",
      code: "MONITORS_SILENT",
      title: say`Ceph's monitors do not answer ${mesh.self.name}.`,
      evidence: failed.map(
        ({ member, error }) => say`The monitor on ${member.name} has exited${error ? `: ${error}` : ""}`,
      ),
      logLines: failed.flatMap(({ logLines = [] }) => logLines),
      data: situation.data(),
      services: [say`If the monitors have lost their quorum, all reads and writes wait.`],
      advice,
      nodes: failed.map(({ member }) => member),
      absorbs: hosts.map(({ handle }) => `service:mon:${handle}`),
      explains: [...explains, ...withCodes(symptoms, "MON_DOWN", "MONITORS_FEW")],
    },
  ];
};

/** One incident for each monitor, manager, metadata server or placed service that exits or does not answer. */
export const daemons: Rule = (situation) => {
  const { mesh, exits, symptoms, silent } = situation;
  const missingMonitors = hasCode(symptoms, "MON_DOWN", "MONITORS_FEW") ? situation.missingMonitors : [];
  // A gateway that waits for blocked storage is a consequence of the blockage.
  const isStorageBlocked =
    hasCode(symptoms, "PG_AVAILABILITY", "OSD_FULL", "NO_ANSWER", "HEALTH_UNKNOWN") || isPaused(symptoms);
  const probes = isStorageBlocked ? [] : withCodes(symptoms, notAnswering);
  return mesh.members.flatMap((member) => {
    const { id, handle } = member;
    // What a silent member last reported may no longer be true.
    const reported = silent.includes(member)
      ? []
      : [
          ...exits.filter((exit) => exit.member.id === id && exit.kind !== "osd").map(({ kind }) => kind),
          ...probes.flatMap(({ subject }) => (subject.member?.id === id && subject.service) || []),
        ];
    const kinds = new Set([...reported, ...(missingMonitors.includes(handle) ? ["mon"] : [])]);
    return [...kinds].map((kind) => daemonFailure(situation, member, kind));
  });
};

/** A service that is enabled, but that the cluster could not start anywhere. Without disks, that is expected. */
export const unplacedServices: Rule = ({ services, exits, health }) =>
  services
    .filter(
      ({ kind, nodes }) =>
        nodes.length === 0 && health?.osds.total !== 0 && !exits.some((exit) => exit.kind === kind),
    )
    .map((service) => ({
      id: `service:${service.kind}`,
      code: "SERVICE_DOWN",
      title: say`The ${serviceName(service)} is enabled, but does not run on any {member|node}.`,
      services: [say`${service.outage}`],
      advice: say`To see what the cluster is waiting for, ${run("explain", { subject: service.kind })}`,
      explains: [],
    }));

function daemonFailure(situation: Situation, { id, name, handle }: MemberStatus, kind: string): Cause {
  const { symptoms } = situation;
  const service = situation.services.find((one) => one.kind === kind);
  const exit = situation.exits.find((one) => one.member.id === id && one.kind === kind);
  const probes = withCodes(symptoms, notAnswering).filter(
    ({ subject }) => subject.member?.id === id && subject.service === kind,
  );
  const daemon = service !== undefined || kind in daemonTitles ? kind : "mgr";
  const observed = probes[0]?.problem ?? (exit?.error ? say`Its last error: ${exit.error}` : null);
  const logLines = [probes[0]?.logLines ?? [], exit?.logLines ?? []].flat();
  const state =
    exit !== undefined ? "keeps exiting" : kind === "mon" ? "is out of quorum" : "does not answer";
  return {
    id: `service:${kind}:${handle}`,
    code: kind === "mon" ? "MON_DOWN" : "SERVICE_DOWN",
    severity: service !== undefined && servingNodes(situation, service).length === 0 ? "error" : "warning",
    title: say`The ${service ? serviceName(service) : (daemonTitles[kind] ?? `${kind} module`)} on ${name} ${state}.`,
    evidence: observed === null ? [] : [observed],
    logLines,
    services: [
      ...(service === undefined ? [] : [serviceEffect(situation, service)]),
      ...(kind === "mds" ? fileSystemEffect(situation) : []),
      ...(kind === "mon" ? monitorEffect(situation) : []),
    ],
    automatic:
      exit === undefined
        ? null
        : say`${name} keeps restarting the {daemon|service}, so the {daemon|service} recovers as soon as the cause is gone.`,
    advice: daemonAdvice({
      member: { id, name },
      daemon,
      subject: service === undefined ? `${daemon}.${handle}` : kind,
      error: [...logLines, exit?.error].join(" "),
      hasExited: exit !== undefined,
    }),
    nodes: [{ id, name }],
    explains: [
      ...probes,
      ...withCodes(
        symptoms,
        ...(kind === "mon" ? ["MON_DOWN", "MONITORS_FEW"] : (checksOfDaemon[kind] ?? [])),
      ),
      ...symptoms.filter(
        ({ code, subject }) => code === "RECENT_CRASH" && subject.daemon?.endsWith(`${kind}.${handle}`),
      ),
    ],
  };
}

function monitorEffect({ health }: Situation): Text[] {
  if (health === null || health.answers === false) return [];
  const { inQuorum, total } = health.monitors;
  const spare = inQuorum - Math.floor(total / 2) - 1;
  return spare > 0 ? [] : [say`{Ceph|The cluster} keeps working, but it stops if another monitor fails.`];
}

interface FailedDaemon {
  readonly member: MemberRef;
  /** Its name for `microceph restart`. */
  readonly daemon: string;
  /** Its name for `microceph explain`. */
  readonly subject: string;
  /** What the daemon itself has logged. */
  readonly error: string;
  readonly hasExited: boolean;
}

function daemonAdvice({ member, daemon, subject, error, hasExited }: FailedDaemon): Text {
  const restart = { service: daemon, member };
  // A daemon that could not bind its port may hang instead of exiting, so freeing the port is not enough.
  if (/already in use/i.test(error)) {
    return say`Stop the program that uses the {daemon|service}'s port. ${mention("showListeners")} on ${member.name} shows that program. Then ${run("restartService", restart)}`;
  }
  if (/No space|insufficient|disk full/i.test(error))
    return say`Free up space on the system disk of ${member.name}.`;
  const unless = say`If the {daemon|service} does not recover within a few minutes`;
  return hasExited
    ? say`${unless}, read its log on ${member.name}. To see what the cluster has tried, ${run("explain", { subject })}`
    : say`${unless}, restart it${recommend("restartService", restart)}`;
}
