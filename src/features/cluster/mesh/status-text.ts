import type {
  FormatStatus,
  MemberStatus,
  MeshStatus,
  MonitorCounts,
  PendingNode,
  Presence,
} from "#api/contract/mesh-status.ts";
import type { Paint, Style } from "#cli/render/paint.ts";
import { alignedTable, type Cell } from "#cli/render/table.ts";
import { ago, buildText, counted, left, naturally, presenceText, serviceOrder } from "#cli/render/words.ts";
import {
  dependableVoters,
  diskFault,
  type VoterFault,
  voterFault,
} from "#features/cluster/services/system-disk/dependable-voters.ts";
import { admissionText } from "./admission-text.ts";
import { isElecting } from "./election.ts";

const presenceStyles: Readonly<Record<Presence, Style>> = {
  alive: "green",
  suspect: "yellow",
  failed: "red",
  left: "dim",
};

const faultTexts: Readonly<Record<VoterFault, string>> = {
  offline: "offline",
  notVoting: "not voting",
  failedDisk: "with a failed system disk",
  fullDisk: "with a full system disk",
};

/** `microceph mesh status` for people: what is, what it waits for, what to do. */
export function meshStatusText(mesh: MeshStatus, paint: Paint): string {
  const header = ["NAME", "ADDRESS", "PRESENCE", "LAST SEEN", "VOTER", "SERVICES", "ZONE", "BUILD"];
  return [
    quorumAlarm(mesh, paint),
    overview(mesh, paint),
    memberTable(mesh, header, paint, (member) => memberRow(mesh, member)),
    pending(mesh, paint),
    conflicts(mesh, paint),
  ]
    .filter((part) => part !== "")
    .join("\n");
}

/** The first thing to know when nothing can be decided; empty otherwise. */
export function quorumAlarm(mesh: MeshStatus, paint: Paint): string {
  if (mesh.lease.quorum !== "lost" || isElecting(mesh)) return "";
  const missing = mesh.members.filter((member) => member.voter && member.presence !== "alive");
  const voters = missing.map((member) => `${member.name} (${member.presence})`).join(", ");
  const { lostSince } = mesh.lease;
  const lasts = lostSince === undefined ? "" : ` Detected ${ago(lostSince, mesh.asOf)}.`;
  return [
    `${paint("alarm", "NO QUORUM:")} ${paint("red", "a majority of the voters is unreachable, so the cluster cannot make changes.")}${lasts}`,
    `  Last decision: ${lastDecision(mesh)}.${voters ? ` Unreachable voters: ${voters}.` : ""}`,
    "  Ceph daemons keep running, and you can still read and change settings on this node. Bring the missing voters or the network back.",
    "",
  ].join("\n");
}

export function lastDecision(mesh: MeshStatus): string {
  const decision = mesh.lease.lastDecision;
  return decision ? `${decision.number}, ${ago(decision.at, mesh.asOf)}` : "none known here";
}

/** `quorum ok; n2 leads (epoch 12); last decision 42, 3 min ago`. */
export function decisionsText(mesh: MeshStatus, paint: Paint): string {
  const { lease } = mesh;
  const last = `last decision ${lastDecision(mesh)}`;
  if (isElecting(mesh)) return `${paint("yellow", "the voters are electing a leader")}; ${last}`;
  if (lease.quorum === "lost") return `${paint("red", "no quorum, so no decisions can be made")}; ${last}`;
  const leader =
    lease.holder === null ? "no leader yet" : `${nameOf(mesh, lease.holder)} leads (epoch ${lease.epoch})`;
  return `${paint("green", "quorum ok")}; ${leader}; ${last}`;
}

/** Name of a known node, else the start of its PeerId. */
export function nameOf(mesh: MeshStatus, id: string): string {
  const known = [mesh.self, ...mesh.members, ...mesh.pending].find((node) => node.id === id);
  return known?.name ?? `${id.slice(0, 16)}…`;
}

function overview(mesh: MeshStatus, paint: Paint): string {
  const { cluster, self } = mesh;
  const rows: [string, string][] = [];
  if (cluster) {
    rows.push(["Cluster", `${paint("bold", cluster.name)}  ${paint("dim", `id ${cluster.id}`)}`]);
    rows.push(["Ceph", paint("dim", cluster.fsid ?? "none yet")]);
    rows.push(["Admission", admissionText(cluster.admission, mesh.asOf)]);
    rows.push(["Decisions", decisionsText(mesh, paint)]);
    rows.push(["Voters", tolerance(mesh, paint)]);
    if (mesh.monitors) rows.push(["Monitors", monitorsText(mesh.monitors, mesh.members, paint)]);
    if (cluster.format) rows.push(...formatRows(cluster.format));
    const build = commonBuild(mesh);
    if (build !== null) rows.push(["Build", `${build} on every member`]);
  } else {
    rows.push(["Cluster", paint("yellow", "none yet")]);
  }
  rows.push(["This node", `${selfText(mesh, paint)}  ${paint("dim", self.id)}`]);
  if (self.state === "fresh" || self.state === "claimed") rows.push(["Window", windowText(mesh)]);
  if (self.waitingFor !== null) rows.push(["Waiting", paint("yellow", self.waitingFor)]);
  return labelled(rows, paint);
}

/** The build that every member runs. If there is none, the table lists each member's build instead. */
function commonBuild({ members }: MeshStatus): string | null {
  const build = members[0]?.build ?? null;
  return members.every((member) => member.build === build && !member.previousBuild) ? build : null;
}

function formatRows({ inForce, next, obstacles }: FormatStatus): [string, string][] {
  if (next === null) return [["Format", String(inForce)]];
  const state = obstacles.length === 0 ? "is due" : "is waiting:";
  return [
    ["Format", `${inForce}; the switch to format ${next} ${state}`],
    ...obstacles.map((text): [string, string] => ["", `- ${text}`]),
  ];
}

export function labelled(rows: readonly [string, string][], paint: Paint): string {
  return rows.map(([label, text]) => `${paint("dim", label.padEnd(10))} ${text}\n`).join("");
}

function selfText(mesh: MeshStatus, paint: Paint): string {
  const { self } = mesh;
  const name = paint("bold", self.name);
  switch (self.state) {
    case "fresh":
      return `${name} is fresh: it belongs to no cluster`;
    case "claimed":
      return `${name} is claimed: it has agreed to join a cluster and is waiting to be admitted`;
    case "member":
      return `${name} is a member${self.handle === null || self.handle === self.name ? "" : `, known to Ceph as ${self.handle}`}`;
    case "removed":
      return `${name} ${paint("red", "was removed from its cluster")}`;
  }
}

function windowText(mesh: MeshStatus): string {
  const { open, until } = mesh.self.window;
  if (!open)
    return "closed: no cluster is allowed to admit this node; `microceph mesh join` opens the window";
  const rest = until === null ? undefined : left(until, mesh.asOf);
  return `open: a cluster is allowed to admit this node${rest ? ` within the next ${rest}` : ""}`;
}

/** How many voters may still fail; two are no better than one, and that is said. */
function tolerance(mesh: MeshStatus, paint: Paint): string {
  const voters = mesh.members.filter((member) => member.voter);
  if (voters.length === 0) return "none known yet";
  const faults = voters.flatMap((voter) => voterFault(voter) ?? []);
  const away = faults.length;
  // These voters still vote, so they count towards the present majority.
  const broken = faults.filter((fault) => fault === "failedDisk" || fault === "fullDisk").length;
  const { hosts, needed } = dependableVoters(voters);
  const spare = hosts.length - needed;
  const count = `${voters.length}${faultCounts(faults)}`;
  if (spare + broken < 0) return paint("red", `${count}: ${-spare} short of a majority`);
  if (spare < 0) return paint("red", `${count}: can lose the majority at any moment`);
  if (spare === 0)
    return `${count}: ${paint("yellow", `tolerates no ${away === 0 ? "" : "further "}failure`)}`;
  return `${count}: tolerates ${counted(spare, away === 0 ? "failure" : "more failure")}`;
}

/** ` (1 offline, 1 with a full system disk)`; empty if there are no faults. */
function faultCounts(faults: readonly VoterFault[]): string {
  const counts = Object.entries(faultTexts).flatMap(([fault, text]) => {
    const affected = faults.filter((one) => one === fault).length;
    return affected === 0 ? [] : `${affected} ${text}`;
  });
  return counts.length === 0 ? "" : ` (${counts.join(", ")})`;
}

/** `3 of 3 in quorum: tolerates 1 failure`. */
function monitorsText(
  { wanted, total, inQuorum, missing }: MonitorCounts,
  members: readonly MemberStatus[],
  paint: Paint,
): string {
  const faults = members
    .filter((one) => one.presence === "alive" && one.services.includes("mon") && !missing.includes(one.name))
    .flatMap((one) => diskFault(one) ?? []);
  const broken = faults.length;
  const spare = inQuorum - broken - Math.floor(total / 2) - 1;
  const count = `${inQuorum} of ${Math.max(wanted, total)} in quorum${faultCounts(faults)}`;
  if (spare > 0)
    return `${count}: tolerates ${counted(spare, inQuorum - broken < wanted ? "more failure" : "failure")}`;
  return `${count}: ${paint("yellow", "tolerates no failure")}`;
}

type MemberCells = (member: MemberStatus) => Cell[];

export function memberTable(mesh: MeshStatus, header: string[], paint: Paint, cells: MemberCells): string {
  if (mesh.members.length === 0) return "";
  const alive = mesh.members.filter((member) => member.presence === "alive").length;
  const rows = [...mesh.members].sort((a, b) => naturally(a.name, b.name)).map(cells);
  const title = `Members: ${alive} of ${mesh.members.length} alive`;
  return `${paint("bold", title)}\n${alignedTable(header, rows, paint)}`;
}

function memberRow(mesh: MeshStatus, member: MemberStatus): Cell[] {
  const self = member.id === mesh.self.id;
  const leader = mesh.lease.quorum === "ok" ? mesh.lease.holder : null;
  const handle = member.handle === member.name ? "" : ` [${member.handle}]`;
  return [
    {
      text: `${member.name}${handle}${self ? " (this node)" : ""}`,
      ...(self ? { style: "bold" as const } : {}),
    },
    { text: member.addresses.join(" ") },
    { text: presenceText(member), style: presenceStyles[member.presence] },
    { text: lastSeen(mesh, member) },
    {
      text: member.voter ? (member.notVoting ? "not voting" : member.id === leader ? "leads" : "yes") : "no",
    },
    { text: serviceOrder(member.services).join(", ") },
    { text: member.zone ?? "" },
    { text: commonBuild(mesh) === null ? buildText(member) : "" },
  ];
}

/** Of those that are there it is now: the column appears with the first that is not. */
function lastSeen(mesh: MeshStatus, { lastSeen: at }: MemberStatus): string {
  if (mesh.members.every(({ presence }) => presence === "alive")) return "";
  return at === null ? "never" : ago(at, mesh.asOf);
}

function pending(mesh: MeshStatus, paint: Paint): string {
  if (mesh.pending.length === 0) return "";
  const title = mesh.cluster
    ? `Pending: ${counted(mesh.pending.length, "node")} not in the cluster`
    : `Seen on this network: ${counted(mesh.pending.length, "fresh node")}`;
  const blocks = mesh.pending.map((node) => pendingBlock(mesh, node, paint));
  return `${paint("bold", title)}\n${blocks.join("")}`;
}

function pendingBlock(mesh: MeshStatus, node: PendingNode, paint: Paint): string {
  const seenBy = node.seenBy.map((id) => nameOf(mesh, id)).join(", ");
  const seen = `seen ${seenBy ? `by ${seenBy}, ` : ""}first ${ago(node.firstSeen, mesh.asOf)}`;
  const lines = [
    `  ${paint("bold", node.name)}  ${node.address}  ${paint("dim", seen)}`,
    `    id       ${paint("dim", node.id)}`,
  ];
  if (mesh.cluster) {
    lines.push(`    words    ${paint("cyan", node.fingerprint)}`);
    lines.push(`    next     ${nextStep(mesh, node, paint)}`);
  }
  return `${lines.join("\n")}\n`;
}

/** What has to happen until a pending node is a member. */
function nextStep(mesh: MeshStatus, node: PendingNode, paint: Paint): string {
  const mode = mesh.cluster?.admission.mode;
  if (node.obstacle !== undefined) return node.obstacle;
  if (!node.windowOpen)
    return `its join window is closed: run ${paint("bold", "microceph mesh join")} on ${node.name}`;
  if (mode === "auto") return "nothing to do: the node is admitted automatically";
  const command = `microceph mesh approve ${referenceOf(mesh, node)}`;
  if (mode === "closed")
    return `admission is closed: run ${paint("bold", "microceph mesh admission approve")}, then ${command}`;
  return `${paint("bold", command)}, if \`microceph mesh fingerprint\` on ${node.name} shows the same words`;
}

/** How to name a node in a command: its name where that is safe and unique, else a PeerId prefix that is. */
export function referenceOf(mesh: MeshStatus, node: { readonly id: string; readonly name: string }): string {
  const others = [mesh.self, ...mesh.members, ...mesh.pending].filter((other) => other.id !== node.id);
  const unique = others.every((other) => other.name !== node.name);
  if (unique && /^[A-Za-z0-9][A-Za-z0-9.-]*$/.test(node.name)) return node.name;
  // Every Ed25519 PeerId starts with 12D3KooW, so a shorter prefix says nothing.
  for (let length = 14; length < node.id.length; length += 1) {
    const prefix = node.id.slice(0, length);
    if (others.every((other) => !other.id.startsWith(prefix))) return prefix;
  }
  return node.id;
}

function conflicts(mesh: MeshStatus, paint: Paint): string {
  if (mesh.conflicts.length === 0) return "";
  const lines = mesh.conflicts.map(({ kind, detail }) => `  ${paint("yellow", kind)}: ${detail}\n`);
  return `${paint("bold", "Conflicts")}\n${lines.join("")}`;
}
