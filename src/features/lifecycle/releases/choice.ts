// Which release an update installs next. The functions are pure.

import { MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, say } from "#health/text.ts";
import { compareBuilds, isEarlierBuild } from "#version/build-order.ts";
import { cephObstacle, etcdObstacle, obstacleAdvice, obstacleReason } from "#version/upgrade-path.ts";
import type { ReleaseSummary } from "./contract.ts";
import type { MemberVersions } from "./records.ts";

type Versions = Pick<MemberVersions, "name" | "build" | "ceph" | "etcd">;

/** The cluster's version: the newest build that any member runs. Null if no member reports its build. */
export function clusterBuild(members: readonly Versions[]): string | null {
  return (
    members
      .flatMap(({ build }) => build ?? [])
      .sort(compareBuilds)
      .at(-1) ?? null
  );
}

/** The online members that run an earlier build. */
export function membersBehind(members: readonly MemberVersions[], build: string): MemberVersions[] {
  return members.filter((one) => one.alive && one.build !== null && isEarlierBuild(one.build, build));
}

/** Why a member must not install a release; null if it may. */
export function versionRefusal(member: Versions, release: ReleaseSummary): MicrocephError | null {
  const refusal = `${member.name} cannot install ${release.build}`;
  if (member.build !== null && isEarlierBuild(release.build, member.build)) {
    return new MicrocephError(
      "RELEASE_REFUSED",
      `${refusal}, because it runs the later build ${member.build}`,
      {
        hint: say`to go back from an unfinished update, ${mayRun("undoUpdate")}. Otherwise follow the steps in docs/upgrade.md`,
      },
    );
  }
  const obstacle = cephObstacle(member.ceph, release.ceph) ?? etcdObstacle(member.etcd, release.etcd);
  if (obstacle === null) return null;
  return new MicrocephError("RELEASE_REFUSED", `${refusal}, because ${obstacleReason(obstacle)}`, {
    hint: obstacleAdvice(obstacle),
  });
}

export function missingArchitecture({ build }: ReleaseSummary, architecture: string): MicrocephError {
  return new MicrocephError(
    "NO_RELEASE",
    `${build} has no package for ${architecture}, which a member needs`,
    {
      hint: "Build the packages for all architectures with `npm run release -- --all`. If you roll out your own packages, repeat the command with the package for that architecture.",
    },
  );
}

export interface Choice<Release> {
  /** The newest release that all members can install. It may be the one that they already run. */
  readonly next: Release | null;
  /** Why the release that follows `next` cannot be installed; null if there is none. */
  readonly refusal: MicrocephError | null;
}

/** Offline members count too, because they could never catch up with a cluster that has skipped one of their steps. */
export function chooseRelease<Release extends ReleaseSummary>(
  releases: readonly Release[],
  members: readonly Versions[],
  architectures: readonly string[],
): Choice<Release> {
  const current = clusterBuild(members);
  const newestFirst = releases
    .filter(({ build }) => current === null || !isEarlierBuild(build, current))
    .sort((a, b) => compareBuilds(b.build, a.build));
  let refusal: MicrocephError | null = null;
  for (const release of newestFirst) {
    const missing = architectures.find((name) => !release.packages.some((one) => one.architecture === name));
    const [reason] = [
      ...(missing === undefined ? [] : [missingArchitecture(release, missing)]),
      ...members.flatMap((member) => versionRefusal(member, release) ?? []),
    ];
    if (reason === undefined) return { next: release, refusal };
    refusal = reason;
  }
  return { next: null, refusal };
}
