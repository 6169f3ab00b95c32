import { shortVersion } from "../../../ceph/plan/rolling.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { MemberWork } from "../../../node/define-job.ts";
import { majorOf } from "../../../version/upgrade-path.ts";
import { type MemberInstallation, programsOfMembers } from "../../cluster/restarts/member-programs.ts";
import { approvedReleaseSetting } from "./runtime-switch.ts";

const switchTimeoutMs = 120_000;

/** The newest Ceph release that waits for approval on any member; null if none does. */
export function pendingRelease(members: readonly MemberInstallation[]): number | null {
  const releases = members.flatMap(({ programs }) =>
    programs?.pending_ceph ? [majorOf(shortVersion(programs.pending_ceph))] : [],
  );
  return releases.length === 0 ? null : Math.max(...releases);
}

/** The first member's reason why its installed runtime cannot take over its data; null if no member has one. */
function refusedRuntime(members: readonly MemberInstallation[]): string | null {
  const member = members.find(({ programs }) => programs?.refused_runtime);
  return member
    ? `${member.name} cannot use the installed package: ${member.programs?.refused_runtime}`
    : null;
}

/** Why the installed packages must not be applied yet; null if they may be. All monitors must upgrade before any OSD. */
export function refusedApproval(members: readonly MemberInstallation[]): string | null {
  const refused = refusedRuntime(members);
  const release = pendingRelease(members);
  if (refused !== null || release === null) return refused;
  const behind = members.flatMap(({ name, programs, problem }) => {
    if (programs === null) return [`${name} (${problem})`];
    const version = shortVersion(programs.pending_ceph || programs.ceph);
    return majorOf(version) === release ? [] : [`${name} (Ceph ${version || "is missing"})`];
  });
  if (behind.length === 0) return null;
  return `Ceph ${release} must be installed on every member before the upgrade begins, but it was not found on ${behind.join(", ")}. Install the same package there, then run this command again`;
}

/** Approve the release, and wait until every reachable member starts its daemons from it. Throws DEADLINE_EXCEEDED or UPGRADE_BLOCKED. */
export async function approveRelease(release: number, tools: MemberWork): Promise<void> {
  const { cluster, daemon, signal } = tools;
  cluster.document.setSetting(approvedReleaseSetting, String(release));
  const end = performance.now() + switchTimeoutMs;
  for (;;) {
    const members = await programsOfMembers(cluster, signal);
    const refused = refusedRuntime(members);
    if (refused !== null) throw new MicrocephError("UPGRADE_BLOCKED", refused);
    const waiting = members
      .filter(({ programs }) => programs === null || programs.pending_ceph !== "")
      .map(({ name }) => name);
    if (waiting.length === 0) return;
    if (performance.now() > end) {
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        `${waiting.join(", ")} did not switch to Ceph ${release}, so no daemon was restarted. Check the log of microcephd there, then run this command again`,
      );
    }
    tools.report(0, `waiting for ${waiting.join(", ")} to switch to Ceph ${release}`);
    await daemon.events.next(signal, 500);
  }
}
