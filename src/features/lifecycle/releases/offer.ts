import type { MicrocephError } from "#errors/microceph-error.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { isEarlierBuild } from "#version/build-order.ts";
import { newSeries, type Series, unapproved, type Versions } from "#version/series.ts";
import { chooseRelease, clusterBuild, membersBehind } from "./choice.ts";
import type { UpdateOffer } from "./contract.ts";
import {
  lastCheck,
  type MemberVersions,
  memberVersions,
  type PackageRecord,
  packageRecords,
} from "./records.ts";
import { keyHashOf, sourceOf, updateSettings } from "./settings.ts";

export interface NextRelease {
  /** The newest signed release that all members can install, even if they already run it. */
  readonly next: PackageRecord | null;
  /** Why a newer release cannot be installed. */
  readonly refusal: MicrocephError | null;
  /** The online members that run an earlier build than `next`. */
  readonly behind: readonly MemberVersions[];
}

/** The series of Ceph and etcd that a release may have. `approved` includes those that the cluster runs. */
export type AllowedSeries = "any" | "approved";

/** The series of Ceph and etcd in a release that would stay pending until the owner confirms them. */
export function unapprovedSeriesIn(cluster: KnowsMembers, release: Versions): Series[] {
  // A member that has never published its versions must not keep every release out of the weekly window.
  const members = memberVersions(cluster).filter(({ ceph, etcd }) => ceph !== "" && etcd !== "");
  return unapproved(newSeries(members, release), cluster.document.view().settings);
}

/** Chooses from the last successful check and from the releases that the members hold. Never an unsigned package. */
export function nextRelease(cluster: KnowsMembers, series: AllowedSeries = "any"): NextRelease {
  const members = memberVersions(cluster);
  const success = lastCheck(cluster)?.success;
  const listed = success?.releases.map((release) => ({ ...release, index: success.index })) ?? [];
  // A release of the former channel, or one that the channel has withdrawn, counts only if a member already runs it.
  const held = packageRecords(cluster).filter(
    ({ build, index }) =>
      index !== null && build === clusterBuild(members) && sourceOf(cluster) !== undefined,
  );
  const { next, refusal } = chooseRelease<PackageRecord>(
    [...listed, ...held].filter((one) => series === "any" || unapprovedSeriesIn(cluster, one).length === 0),
    members,
    success?.architectures ?? [],
  );
  return { next, refusal, behind: next === null ? [] : membersBehind(members, next.build) };
}

export function updateOffer(cluster: KnowsMembers): UpdateOffer {
  const source = sourceOf(cluster);
  const check = lastCheck(cluster);
  const { next, behind } = nextRelease(cluster);
  // The counts are relative to the build of the member that checked, and the cluster may have been updated since.
  const fixesIn = (build: string | null): number =>
    check?.success?.releases.find((one) => build !== null && !isEarlierBuild(build, one.build))
      ?.securityFixes ?? 0;
  const installedFixes = Math.min(...behind.map(({ build }) => fixesIn(build)));
  return {
    ...updateSettings(cluster),
    keyHash: source === undefined ? null : keyHashOf(source),
    checkedAt: check?.success?.at ?? null,
    checkError: check?.error ?? null,
    available:
      next === null || behind.length === 0
        ? null
        : {
            build: next.build,
            ceph: next.ceph,
            securityFixes: Math.max(0, fixesIn(next.build) - installedFixes),
          },
  };
}
