import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, mention, run, say, type Text } from "#health/text.ts";
import { counted } from "#ids/counted.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { runtimeOfBuild } from "#version/build-order.ts";
import { shortBuild } from "#version/build-text.ts";
import { cephSupportEnd } from "#version/program-support.ts";
import { majorOf } from "#version/upgrade-path.ts";
import { clusterBuild, membersBehind } from "./choice.ts";
import type { UpdateOffer } from "./contract.ts";
import { nextRelease, updateOffer } from "./offer.ts";
import { type Publisher, publisher } from "./publisher.ts";
import { lastCheck, type MemberVersions, memberVersions, packageRecords } from "./records.ts";
import { isSourceUndecided, sourceOf } from "./settings.ts";

const dayMs = 86_400_000;
const oldRuntimeDays = 180;
const supportNoticeDays = 90;
/** The owner of a younger cluster has only just built or chosen its package, so an old runtime is merely a notice. */
const youngClusterDays = 90;

type Available = NonNullable<UpdateOffer["available"]>;
const install = say`to install it, ${run("runUpdate")}`;

const securityUpdate = defineCondition<Available>({
  code: "SECURITY_UPDATE_AVAILABLE",
  severity: "warning",
  problem: ({ build, securityFixes }) =>
    say`the update to ${shortBuild(build)} is available, and fixes ${counted(securityFixes, "security problem")}`,
  advice: install,
});

const plainUpdate = defineCondition<Available>({
  code: "UPDATE_AVAILABLE",
  severity: "info",
  problem: ({ build }) => say`the update to ${shortBuild(build)} is available`,
  advice: install,
});

const memberBehind = defineCondition<{ member: MemberVersions; build: string; isOwn: boolean }>({
  code: "MEMBER_BEHIND",
  severity: "info",
  subject: ({ member: { id, name } }) => ({ member: { id, name } }),
  problem: ({ member, build }) =>
    say`${member.name} runs ${shortBuild(member.build ?? "")}, but the cluster's version is ${shortBuild(build)}`,
  advice: ({ isOwn }) => (isOwn ? say`to install your package there, ${run("rollOutPackage")}` : install),
});

const updateBlocked = defineCondition<{ reason: string; remedy: string }>({
  code: "UPDATE_BLOCKED",
  severity: "info",
  problem: ({ reason }) => say`a newer release exists, but ${reason}`,
  advice: ({ remedy }) => say`${remedy}`,
});

const checkFailing = defineCondition<{ error: string }>({
  code: "UPDATE_CHECK_FAILING",
  severity: "warning",
  delayMs: 30 * dayMs,
  problem: ({ error }) =>
    say`no check for updates has succeeded for 30 days, so the cluster may lack security fixes. At the last attempt, ${error}`,
  advice: say`make the repository reachable from one {member|node}, and then ${run("checkForUpdate")}`,
});

const sourceAvailable = defineCondition<Publisher>({
  code: "UPDATE_SOURCE_AVAILABLE",
  severity: "info",
  problem: ({ location }) =>
    say`the cluster does not check for updates, although its package comes from ${location}`,
  advice: (source) =>
    say`To end this notice without any check, ${mayRun("declineUpdateSource")}. To have updates announced, ${run("usePublisher", source)}`,
});

/** What the owner can do about software that is growing old. */
type Way = "update" | "unhold" | "set-source" | "publish";

const ways: Readonly<Record<Way, Text>> = {
  update: say`to install the available update, ${run("runUpdate")}`,
  unhold: say`to allow the available update, ${run("unholdUpdates")}`,
  "set-source": say`Build and install a new package, or name a repository with ${mention("setUpdateSource")}.`,
  publish: say`The repository has no release that changes this. Build a new release and publish it there, and then ${run("checkForUpdate")}`,
};

const runtimeOld = defineCondition<{ days: number; way: Way; isYoung: boolean }>({
  code: "RUNTIME_OLD",
  severity: ({ way, isYoung }) => (way === "set-source" && isYoung ? "info" : "warning"),
  problem: ({ days }) =>
    say`the Ceph, Samba and libraries in the installed package lack the security fixes of the last ${days} days`,
  advice: ({ way }) => ways[way],
});

const supportEnding = defineCondition<{ release: number; end: string; hasEnded: boolean; way: Way }>({
  code: "CEPH_SUPPORT_ENDING",
  severity: ({ way }) => (way === "update" || way === "unhold" ? "warning" : "info"),
  problem: ({ release, end, hasEnded }) =>
    hasEnded
      ? say`Ceph ${release} has not received fixes since ${end}, and a newer Ceph release is available`
      : say`Ceph ${release} is expected to receive fixes only until ${end}`,
  advice: ({ way }) => ways[way],
});

/** @param isRejected whether a build has failed in this cluster or was undone. Such a build is not recommended. */
export function releaseConditions(
  cluster: KnowsMembers,
  nowMs: number,
  isRejected: (build: string) => boolean = () => false,
): Condition[] {
  const offer = updateOffer(cluster);
  const build = offer.available?.build ?? clusterBuild(memberVersions(cluster));
  const isUsable = build === null || !isRejected(build);
  const offered = isUsable ? offerConditions(cluster, offer) : rejectionConditions(offer);
  return [
    ...(offer.isHeld ? [] : offered),
    ...(publisher !== null && isSourceUndecided(cluster) ? [sourceAvailable.raise(publisher)] : []),
    ...checkConditions(cluster, nowMs),
    ...ageConditions(cluster, isUsable ? offer : { ...offer, available: null }, nowMs),
  ];
}

function rejectionConditions({ available }: UpdateOffer): Condition[] {
  if (available === null) return [];
  const reason = `the update to ${shortBuild(available.build)} has failed or was undone`;
  return [updateBlocked.raise({ reason, remedy: "Wait for a corrected release." })];
}

function offerConditions(cluster: KnowsMembers, { available }: UpdateOffer): Condition[] {
  const members = memberVersions(cluster);
  const build = clusterBuild(members);
  if (available !== null && available.build !== build)
    return [(available.securityFixes > 0 ? securityUpdate : plainUpdate).raise(available)];
  const isOwn =
    available === null && packageRecords(cluster).some((one) => one.build === build && one.index === null);
  // Members are also behind during a rollout, and when they have just returned, so that must not raise an alert.
  if (build !== null && (available !== null || isOwn)) {
    const behind = membersBehind(members, build);
    if (behind.length > 0) return behind.map((member) => memberBehind.raise({ member, build, isOwn }));
  }
  const { refusal } = nextRelease(cluster);
  return refusal === null ? [] : [updateBlocked.raise({ reason: refusal.message, remedy: refusal.remedy })];
}

/** A cluster that was switched off for a month gets no warning before it has tried again. */
function checkConditions(cluster: KnowsMembers, nowMs: number): Condition[] {
  const check = lastCheck(cluster);
  if (check === undefined || check.error === null) return [];
  return checkFailing.raiseAfter(nowMs - Date.parse(check.success?.at ?? check.sourceSetAt), {
    error: check.error,
  });
}

/** The hold does not silence these conditions, so that a forgotten hold is noticed. */
function ageConditions(
  cluster: KnowsMembers,
  { available, isHeld }: UpdateOffer,
  nowMs: number,
): Condition[] {
  const runtime = runtimeOfBuild(clusterBuild(memberVersions(cluster)) ?? "");
  // The distribution is responsible for its own Ceph, and VERSION_UNSUPPORTED reports the end of its support.
  if (runtime === null) return [];
  const wayIf = (helps: boolean): Way => {
    if (helps) return isHeld ? "unhold" : "update";
    return sourceOf(cluster) === undefined ? "set-source" : "publish";
  };
  const daysSince = (ms: number): number => Math.floor((nowMs - ms) / dayMs);
  const found: Condition[] = [];
  const days = daysSince(runtime.builtAt);
  if (days >= oldRuntimeDays) {
    const founded = cluster.journal.entries()[0]?.openedAt;
    const isYoung = founded === undefined || daysSince(Date.parse(founded)) < youngClusterDays;
    const way = wayIf((runtimeOfBuild(available?.build ?? "")?.builtAt ?? 0) > runtime.builtAt);
    found.push(runtimeOld.raise({ days, way, isYoung }));
  }
  const release = majorOf(runtime.ceph);
  const end = cephSupportEnd(runtime.ceph);
  if (end !== undefined && daysSince(Date.parse(end)) >= -supportNoticeDays) {
    const helps = majorOf(available?.ceph ?? "") > release;
    const hasEnded = daysSince(Date.parse(end)) > 0;
    if (helps || !hasEnded) found.push(supportEnding.raise({ release, end, hasEnded, way: wayIf(helps) }));
  }
  return found;
}
