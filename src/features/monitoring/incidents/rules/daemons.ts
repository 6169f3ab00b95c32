import type { MemberStatus } from "../../../../api/contract/mesh-status.ts";
import { shellWord } from "../../../../ids/shell-word.ts";
import { isElecting } from "../../../cluster/mesh/election.ts";
import { listed } from "../../../storage/capacity/words.ts";
import type { Action } from "../contract.ts";
import {
  checksOfDaemon,
  fileSystemEffect,
  notAnswering,
  serviceEffect,
  servingNodes,
} from "../service-effect.ts";
import type { Cause, Rule, Situation } from "../situation.ts";
import { hasCode, withCodes } from "../symptoms.ts";
import { sentence } from "../words.ts";

const daemonTitles: Readonly<Record<string, string>> = {
  mon: "monitor",
  mgr: "manager",
  mds: "metadata server",
};

/** The voters have no leader, although most of them are online. */
export const noLeader: Rule = ({ mesh }, open) => {
  const explains = withCodes(open, "QUORUM_LOST");
  if (explains.length === 0) return [];
  const nodes = mesh.members
    .filter(({ voter, presence }) => voter && presence === "alive")
    .map(({ name }) => name);
  if (isElecting(mesh)) {
    const action = { text: "No action is needed.", command: null };
    const automatic = "An election takes a few seconds.";
    return [
      {
        id: "quorum",
        code: "ELECTION",
        title: "The voters are electing a leader.",
        automatic,
        action,
        explains,
      },
    ];
  }
  return [
    {
      id: "quorum",
      code: "VOTERS_STALLED",
      title: "Most voters are online, but their etcd does not answer, so the cluster cannot make changes.",
      action: {
        text: `Check ${listed(nodes)} for a full or stalled system disk. This command checks the free space:`,
        command: "microceph doctor",
      },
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
  const text = isStoreLost
    ? "Correct the errors of the monitors. Only if their stores are lost on every host, run `microceph cluster recover --monitors-from-osds --dry-run`."
    : "If this lasts longer than a minute, check the hosts and the network between them:";
  return [
    {
      id: "monitors",
      code: "MONITORS_SILENT",
      title: `Ceph's monitors do not answer ${mesh.self.name}.`,
      evidence: failed.map(({ node, error }) =>
        sentence(`The monitor on ${node} has exited${error ? `: ${error}` : ""}`),
      ),
      data: situation.data(),
      services: ["If the monitors have lost their quorum, all reads and writes wait."],
      action: { text, command: isStoreLost ? null : "microceph doctor" },
      nodes: failed.map(({ node }) => node),
      absorbs: hosts.map(({ handle }) => `service:mon:${handle}`),
      explains: [...explains, ...withCodes(symptoms, "MON_DOWN", "MONITORS_FEW")],
    },
  ];
};

/** One incident for each monitor, manager, metadata server or placed service that exits or does not answer. */
export const daemons: Rule = (situation) => {
  const { mesh, exits, symptoms, silent } = situation;
  const missingMonitors = hasCode(symptoms, "MON_DOWN", "MONITORS_FEW") ? (mesh.monitors?.missing ?? []) : [];
  // A gateway that waits for blocked storage is a consequence of the blockage.
  const isStorageBlocked = symptoms.some(
    ({ code, text }) =>
      ["PG_AVAILABILITY", "OSD_FULL", "NO_ANSWER"].includes(code) ||
      (code === "OSDMAP_FLAGS" && /\bpause/.test(text)),
  );
  const probes = isStorageBlocked ? [] : withCodes(symptoms, notAnswering);
  return mesh.members.flatMap((member) => {
    const { name } = member;
    // What a silent member last reported may no longer be true.
    const reported = silent.includes(member)
      ? []
      : [
          ...exits.filter(({ node, kind }) => node === name && kind !== "osd").map(({ kind }) => kind),
          ...probes.flatMap(({ subject }) => (subject?.node === name && subject.service) || []),
        ];
    const kinds = new Set([...reported, ...(missingMonitors.includes(name) ? ["mon"] : [])]);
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
    .map(({ kind, title, outage }) => ({
      id: `service:${kind}`,
      code: "SERVICE_DOWN",
      title: `The ${title} is enabled, but does not run on any member.`,
      services: [outage],
      action: {
        text: "This command shows what the cluster is waiting for:",
        command: `microceph explain ${kind}`,
      },
      explains: [],
    }));

function daemonFailure(situation: Situation, { name, handle }: MemberStatus, kind: string): Cause {
  const { symptoms } = situation;
  const service = situation.services.find((one) => one.kind === kind);
  const exit = situation.exits.find((one) => one.node === name && one.kind === kind);
  const probes = withCodes(symptoms, notAnswering).filter(
    ({ subject }) => subject?.node === name && subject.service === kind,
  );
  const daemon = service !== undefined || kind in daemonTitles ? kind : "mgr";
  const observed = probes[0]?.text ?? (exit?.error ? `Its last error: ${exit.error}` : null);
  const state =
    exit !== undefined ? "keeps exiting" : kind === "mon" ? "is out of quorum" : "does not answer";
  return {
    id: `service:${kind}:${handle}`,
    code: kind === "mon" ? "MON_DOWN" : "SERVICE_DOWN",
    severity: service !== undefined && servingNodes(situation, service).length === 0 ? "error" : "warning",
    title: `The ${service?.title ?? daemonTitles[kind] ?? `${kind} module`} on ${name} ${state}.`,
    evidence: observed === null ? [] : [sentence(observed)],
    services: [
      ...(service === undefined ? [] : [serviceEffect(situation, service)]),
      ...(kind === "mds" ? fileSystemEffect(situation) : []),
      ...(kind === "mon" ? monitorEffect(situation) : []),
    ],
    automatic:
      exit === undefined
        ? null
        : `${name} keeps restarting the daemon, so the daemon recovers as soon as the cause is gone.`,
    action: daemonAction({
      node: name,
      daemon,
      subject: service === undefined ? `${daemon}.${handle}` : kind,
      error: `${observed} ${exit?.error}`,
      hasExited: exit !== undefined,
    }),
    nodes: [name],
    explains: [
      ...probes,
      ...withCodes(
        symptoms,
        ...(kind === "mon" ? ["MON_DOWN", "MONITORS_FEW"] : (checksOfDaemon[kind] ?? [])),
      ),
      ...symptoms.filter(
        ({ code, daemon }) => code === "RECENT_CRASH" && daemon?.endsWith(`${kind}.${handle}`),
      ),
    ],
  };
}

function monitorEffect({ health }: Situation): string[] {
  if (health === null || health.answers === false) return [];
  const { inQuorum, total } = health.monitors;
  const spare = inQuorum - Math.floor(total / 2) - 1;
  return spare > 0 ? [] : ["Ceph keeps working, but it stops if another monitor fails."];
}

interface FailedDaemon {
  readonly node: string;
  /** Its name for `microceph restart`. */
  readonly daemon: string;
  /** Its name for `microceph explain`. */
  readonly subject: string;
  readonly error: string;
  readonly hasExited: boolean;
}

function daemonAction({ node, daemon, subject, error, hasExited }: FailedDaemon): Action {
  const restart = `microceph restart ${shellWord(daemon)} --target ${shellWord(node)}`;
  // A daemon that could not bind its port may hang instead of exiting, so freeing the port is not enough.
  if (/already in use/i.test(error)) {
    return {
      text: `Stop the program that uses the daemon's port. \`ss -ltnp\` on ${node} shows that program. Then run:`,
      command: restart,
    };
  }
  if (/No space|insufficient|disk full/i.test(error)) {
    return { text: `Free up space on the system disk of ${node}.`, command: null };
  }
  if (!hasExited)
    return { text: "If the daemon does not recover within a few minutes, restart it:", command: restart };
  return {
    text: `If the daemon does not recover within a few minutes, read its log on ${node}. This command shows what the cluster has tried:`,
    command: `microceph explain ${shellWord(subject)}`,
  };
}
