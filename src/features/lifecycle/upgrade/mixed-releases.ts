import { MicrocephError } from "#errors/microceph-error.ts";
import type { MemberPrograms } from "#features/cluster/restarts/member-programs.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say, type Text } from "#health/text.ts";
import { longestLeap, majorOf } from "#version/upgrade-path.ts";

export const upgradeAdvice: Text = say`Install the same package on every {member|node}, then ${run("upgrade")}`;

const releasesDiffer = defineCondition<{ list: string; isTooFar: boolean }>({
  code: "CEPH_RELEASES_DIFFER",
  severity: "warning",
  problem: ({ list }) => say`{Members|Nodes} have different Ceph releases: ${list}`,
  advice: ({ isTooFar }) =>
    isTooFar
      ? say`Releases this far apart cannot work together, so {daemons|services} on the newer {members|nodes} will not start. On the older {members|nodes}, upgrade Ceph by at most two releases at a time, or install the older release on all {members|nodes}.`
      : upgradeAdvice,
});

/** Warn if members start their daemons from different Ceph releases, which Ceph supports only during an upgrade. */
export function mixedReleaseConditions(members: readonly MemberPrograms[]): Condition[] {
  const byRelease = Map.groupBy(
    members.filter(({ ceph }) => ceph !== ""),
    ({ ceph }) => majorOf(ceph),
  );
  if (byRelease.size < 2) return [];
  const releases = [...byRelease.keys()].sort((a, b) => a - b);
  const list = releases
    .map(
      (release) =>
        `Ceph ${release} on ${byRelease
          .get(release)
          ?.map(({ name }) => name)
          .sort()
          .join(", ")}`,
    )
    .join("; ");
  return [
    releasesDiffer.raise({ list, isTooFar: Math.max(...releases) - Math.min(...releases) > longestLeap }),
  ];
}

/** Throws CEPH_RELEASES_DIFFER if an OSD on this member could not boot, because a monitor's release is too far from its own. */
export function checkReleaseFits(member: MemberPrograms, monitors: readonly MemberPrograms[]): void {
  const isTooFar = ({ ceph }: MemberPrograms): boolean =>
    Math.abs(majorOf(ceph) - majorOf(member.ceph)) > longestLeap;
  const distant = monitors.find(isTooFar);
  if (distant === undefined) return;
  throw new MicrocephError(
    "CEPH_RELEASES_DIFFER",
    `${member.name} has Ceph ${majorOf(member.ceph)}, but the monitor on ${distant.name} has Ceph ${majorOf(distant.ceph)}. Releases this far apart cannot work together, so no disk was changed`,
  );
}
