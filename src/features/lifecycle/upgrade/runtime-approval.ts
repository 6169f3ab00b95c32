import { shortVersion } from "#ceph/plan/rolling.ts";
import { kinds } from "#control/decisions.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { InstalledPrograms } from "#features/cluster/restarts/installed-programs.ts";
import { type MemberInstallation, programsOfMembers } from "#features/cluster/restarts/member-programs.ts";
import { run, say } from "#health/text.ts";
import type { MemberWork } from "#node/define-job.ts";
import {
  approvedEtcdSetting,
  approvedReleaseSetting,
  isLaterSeries,
  newSeries,
  type Series,
  seriesNames,
  seriesOf,
  unapproved,
  type Versions,
} from "#version/series.ts";
import { etcdObstacle, obstacleAdvice, obstacleReason } from "#version/upgrade-path.ts";

const switchTimeoutMs = 120_000;

function installedVersions({ ceph, etcd, pending_ceph, pending_etcd }: InstalledPrograms): Versions {
  return { ceph: shortVersion(pending_ceph || ceph), etcd: pending_etcd ?? etcd };
}

/** For Ceph and for etcd, the newest series that is installed on any member but is not active there. */
export function pendingSeries(members: readonly MemberInstallation[]): Series[] {
  const newest = new Map<Series["program"], Series>();
  for (const { programs } of members) {
    if (programs === null) continue;
    const active = { ceph: shortVersion(programs.ceph), etcd: programs.etcd };
    // apt replaces the distribution's etcd while the previous version is running.
    const running = { ...active, etcd: programs.running_etcd ?? programs.etcd };
    for (const one of newSeries([active, running], installedVersions(programs))) {
      if (isLaterSeries(one.program, one.series, newest.get(one.program)?.series ?? ""))
        newest.set(one.program, one);
    }
  }
  return [...newest.values()];
}

/** The first member's reason why its installed runtime cannot take over its data; null if no member has one. */
function refusedRuntime(members: readonly MemberInstallation[]): string | null {
  for (const { name, programs } of members) {
    const reason = programs && (programs.refused_runtime || skippedEtcd(programs));
    if (reason) return `${name} cannot use the installed package: ${reason}`;
  }
  return null;
}

/** Why the installed etcd must not follow the running one; empty if it may, or if it is no upgrade. */
function skippedEtcd({ running_etcd, etcd }: InstalledPrograms): string {
  const obstacle = etcdObstacle(running_etcd, etcd);
  return obstacle?.steps.length ? `${obstacleReason(obstacle)}. ${obstacleAdvice(obstacle)}` : "";
}

/** Why the installed packages must not be applied yet; null if they may be. All monitors must upgrade before any OSD. */
export function refusedApproval(members: readonly MemberInstallation[]): string | null {
  const refused = refusedRuntime(members);
  const pending = pendingSeries(members);
  if (refused !== null || pending.length === 0) return refused;
  const behind = members.flatMap(({ name, programs, problem }) => {
    if (programs === null) return [`${name} (${problem})`];
    const versions = installedVersions(programs);
    const other = pending
      .filter(({ program, series }) => seriesOf(program, versions[program]) !== series)
      .map(({ program }) => ({ program, series: versions[program] || "is missing" }));
    return other.length === 0 ? [] : [`${name} (${seriesNames(other)})`];
  });
  if (behind.length === 0) return null;
  return `${seriesNames(pending)} must be installed on every member before the upgrade begins, but it was not found on ${behind.join(", ")}. Install the same package there, then run this command again`;
}

/** Approve the series, and wait until every reachable member starts its daemons from it, or is ready to try it. Throws DEADLINE_EXCEEDED or UPGRADE_BLOCKED. */
export async function approveSeries(pending: readonly Series[], tools: MemberWork): Promise<void> {
  const { cluster, daemon, signal } = tools;
  const names = seriesNames(pending);
  const missing = unapproved(pending, cluster.document.view().settings);
  // A rollout runs this job too, and must never approve a series in the owner's place.
  if (missing.length > 0 && cluster.journal.openEntries().some(({ kind }) => kind === kinds.turn)) {
    throw new MicrocephError(
      "UPGRADE_BLOCKED",
      `the upgrade to ${names} cannot be confirmed during an update or a reboot`,
      { hint: say`afterwards, ${run("upgrade")}` },
    );
  }
  for (const { program, series } of missing) {
    if (program === "ceph") cluster.document.setSetting(approvedReleaseSetting, series);
    else cluster.document.setSetting(approvedEtcdSetting, series);
  }
  const end = performance.now() + switchTimeoutMs;
  for (;;) {
    const members = await programsOfMembers(cluster, signal);
    const refused = refusedRuntime(members);
    if (refused !== null) throw new MicrocephError("UPGRADE_BLOCKED", refused);
    const waiting = members
      .filter(
        ({ programs }) => programs === null || (programs.pending_ceph !== "" && !programs.candidate_ceph),
      )
      .map(({ name }) => name);
    if (waiting.length === 0) return;
    if (performance.now() > end) {
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        `${waiting.join(", ")} did not switch to ${names}, so no daemon was restarted. Check the log of microcephd there, then run this command again`,
      );
    }
    tools.report(0, `waiting for ${waiting.join(", ")} to switch to ${names}`);
    await daemon.events.next(signal, 500);
  }
}

/** Makes each pending series need the owner's confirmation again. */
export function withdrawApproval(
  members: readonly MemberInstallation[],
  { document }: Pick<MemberWork["cluster"], "document">,
): void {
  for (const { program } of pendingSeries(members)) {
    if (program === "ceph") document.setSetting(approvedReleaseSetting, null);
    else document.setSetting(approvedEtcdSetting, null);
  }
}
