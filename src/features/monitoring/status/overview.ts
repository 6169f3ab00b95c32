import type { CephHealth, Recovery } from "#api/contract/health.ts";
import type { Paint, Style } from "#cli/render/paint.ts";
import { alignedTable, type Cell } from "#cli/render/table.ts";
import { ago, bytes, counted, presenceText, serviceOrder } from "#cli/render/words.ts";
import { admissionText, openAdmissionWarning } from "#features/cluster/mesh/admission-text.ts";
import { decisionsText, labelled, memberTable, quorumAlarm } from "#features/cluster/mesh/status-text.ts";
import { incidentLines } from "#features/monitoring/incidents/incident-lines.ts";
import { besidesIncidents } from "#features/monitoring/incidents/incident-text.ts";
import { isOnlySlow } from "#features/monitoring/incidents/overdue.ts";
import { protectionRows } from "#features/protection/backup/backup-text.ts";
import { mirrorRows } from "#features/protection/replication/status-text.ts";
import { headroomRows } from "#features/storage/capacity/headroom-text.ts";
import { hasCode, type Severity } from "#health/condition.ts";
import { formatDuration } from "#ids/duration.ts";
import type { StatusReport } from "./contract.ts";
import { hasHostLocalMember } from "./deployment-summary.ts";
import { diskCountOf, distinctionOf } from "./namesakes.ts";

const healthStyles: Readonly<Record<CephHealth["status"], Style>> = {
  HEALTH_OK: "green",
  HEALTH_WARN: "yellow",
  HEALTH_ERR: "red",
};
const severityStyles: Readonly<Record<Severity, Style>> = {
  error: "red",
  warning: "yellow",
  info: "dim",
};

/** All others are red. */
const stateStyles: Readonly<Record<string, Style>> = {
  running: "green",
  starting: "yellow",
  removing: "yellow",
};

/** `microceph status` on a terminal: health first, then who and what carries it. */
export function statusOverview(report: StatusReport, paint: Paint): string {
  const isSlow = report.health !== null && isOnlySlow(report);
  return [
    isQuorumAwaited(report) ? "" : quorumAlarm(report, paint),
    heading(report, isSlow, paint),
    incidentLines(isSlow ? [] : report.incidents, paint),
    notes(report, paint),
    members(report, paint),
    disks(report, paint),
  ]
    .filter((part) => part !== "")
    .join("\n");
}

/** True if the daemon has only just started, and has not found that the quorum is lost. */
export function isQuorumAwaited({ conditions }: StatusReport): boolean {
  return hasCode(conditions, "HEALTH_UNKNOWN") && !hasCode(conditions, "QUORUM_LOST");
}

function heading(report: StatusReport, isSlow: boolean, paint: Paint): string {
  const { cluster, health, self } = report;
  const rows: [string, string][] = [];
  if (cluster) rows.push(["Cluster", paint("bold", cluster.name)]);
  else rows.push(["Cluster", `${paint("yellow", "none yet")}: ${self.name} is ${self.state}`]);
  if (isSlow) {
    rows.push(["Health", paint("yellow", `unknown, because Ceph is slow to respond to ${self.name}`)]);
    rows.push(["", "A busy node can cause this. If it lasts for a minute, run this command again."]);
  } else if (health) {
    rows.push([
      "Health",
      `${paint(healthStyles[health.status], health.status)}  ${paint("dim", `as of ${ago(health.asOf, report.asOf)}`)}`,
    ]);
    rows.push(["Ceph", cephText(health, report.monitors?.wanted ?? 0)]);
    const { usedBytes, totalBytes } = health.usage;
    rows.push(["Data", `${bytes(usedBytes, " ")} of ${bytes(totalBytes, " ")} used`]);
    if (report.headroom) rows.push(...headroomRows(report.headroom, report.asOf));
    if (health.recovery) rows.push(["Recovery", recoveryText(health.recovery)]);
  } else if (cluster) {
    rows.push(["Health", paint("yellow", "Ceph has not responded to this node yet")]);
  }
  if (report.not_backed_up) {
    rows.push(["Backup", `${paint("yellow", "your data is not backed up")}. To add a backup disk, run:`]);
    rows.push(["", paint("bold", "microceph backup target add NAME PATH")]);
  }
  rows.push(...protectionRows(report.backups ?? [], report.asOf));
  rows.push(...mirrorRows(report.mirrors ?? [], report.asOf));
  if (cluster) {
    if (hasHostLocalMember(report.members)) {
      rows.push(["Network", "host-local, so no other node can join. To change that, run:"]);
      rows.push(["", paint("bold", "microceph cluster network set --public SUBNET --move")]);
    }
    rows.push(["Decisions", decisionsText(report, paint)]);
    rows.push(["Admission", admissionText(cluster.admission, report.asOf)]);
    if (cluster.admission.mode === "auto" && !cluster.admission.isFounding) {
      rows.push(...openAdmissionWarning.map((line): [string, string] => ["", paint("yellow", line)]));
    }
  }
  if (self.waitingFor !== null) rows.push(["Waiting", paint("yellow", self.waitingFor)]);
  if (report.pending.length > 0) {
    rows.push([
      "Pending",
      `${counted(report.pending.length, "node")}; see ${paint("bold", "microceph mesh status")}`,
    ]);
  }
  return labelled(rows, paint);
}

/** @param wanted monitors: Ceph counts those in its map alone */
function cephText(health: CephHealth, wanted: number): string {
  const { monitors, osds } = health;
  if (health.answers === false) {
    return `no monitor responds; last known state: ${counted(osds.total, "OSD")} and ${counted(health.pools, "pool")}`;
  }
  return [
    `${monitors.inQuorum} of ${counted(Math.max(monitors.total, wanted), "monitor")} in quorum`,
    `${counted(osds.total, "OSD")}: ${osds.up} up, ${osds.in} in`,
    counted(health.pools, "pool"),
  ].join("; ");
}

/** The checks, conditions and conflicts that no incident covers. */
function notes(report: StatusReport, paint: Paint): string {
  const { incidents } = report;
  const ceph = besidesIncidents(report.health?.checks ?? [], incidents).map(({ code, severity, summary }) =>
    note(severity === "HEALTH_ERR" ? "red" : "yellow", code, summary, paint),
  );
  const mesh = besidesIncidents(report.conditions, incidents).map(({ code, severity, text }) =>
    note(severityStyles[severity], code, text, paint),
  );
  // Most are conditions, too.
  const told = new Set(report.conditions.map(({ text }) => text));
  const conflicts = report.conflicts
    .filter(({ detail }) => !told.has(detail))
    .map(({ kind, detail }) => note("yellow", kind, detail, paint));
  return [...ceph, ...mesh, ...conflicts].join("");
}

function note(style: Style, code: string, text: string, paint: Paint): string {
  return `  ${paint(style, code)}: ${text}\n`;
}

function members(report: StatusReport, paint: Paint): string {
  const label = (name: string, distinction: string | null): string =>
    distinction === null ? name : `${name} (${distinction})`;
  return memberTable(report, ["NAME", "ADDRESS", "PRESENCE", "SERVICES", "DISKS"], paint, (member) => [
    { text: label(member.name, distinctionOf(report, member)) },
    { text: member.addresses[0] ?? "" },
    { text: presenceText(member), style: member.presence === "alive" ? "green" : "red" },
    { text: serviceOrder(member.services).join(", ") },
    { text: String(diskCountOf(report, member)) },
  ]);
}

function disks(report: StatusReport, paint: Paint): string {
  if (report.disks.length === 0) {
    return report.cluster
      ? `No disks yet. Add one with \`microceph disk add PATH\`, or try a loop file: ${paint("bold", "microceph disk add loop,4G,1")}\n`
      : "";
  }
  const troubled = report.disks.some(({ state = "running" }) => state !== "running");
  const rows = [...report.disks]
    .sort((a, b) => a.osd - b.osd)
    .map(({ osd, location, state = "running", path }): Cell[] => [
      ...[{ text: `osd.${osd}` }, { text: location }],
      { text: troubled ? state : "", style: stateStyles[state] ?? "red" },
      { text: path },
    ]);
  return `${paint("bold", "Disks")}\n${alignedTable(["OSD", "LOCATION", "STATE", "PATH"], rows, paint)}`;
}

/** What Ceph has left to do, and how long that takes at its present pace. */
export function recoveryText({ degraded, misplaced, secondsLeft }: Recovery): string {
  const work = [
    ...(degraded > 0 ? [`restore ${counted(degraded, "copy", "copies")}`] : []),
    ...(misplaced > 0 ? [`move ${counted(misplaced, "copy", "copies")}`] : []),
  ];
  const time =
    secondsLeft === null ? "no data is moving right now" : `about ${formatDuration(secondsLeft * 1000)} left`;
  return `Ceph must still ${work.join(" and ")}; ${time}`;
}
