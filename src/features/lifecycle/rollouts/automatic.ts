import type { Planner } from "#control/engine/controller.ts";
import { isEarlierBuild, updateSettings } from "#features/lifecycle/releases/settings.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { needsAttention, type Rollout, rolloutsOf, stateOf } from "./progress.ts";

/** An automatic rollout starts at most this long after the time that the owner has chosen. */
const windowMinutes = 120;
/** The pause between attempts that start no rollout, for example because the cluster is not whole. */
const retryMs = 3_600_000;
const minutesPerWeek = 7 * 24 * 60;
const weekdays: readonly string[] = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];

type Settings = Pick<ReturnType<typeof updateSettings>, "isHeld" | "window">;

export function isInWindow(
  { weekday, minute, timeZone }: NonNullable<Settings["window"]>,
  now: number,
): boolean {
  const format = {
    timeZone,
    weekday: "short",
    hour: "numeric",
    minute: "numeric",
    hourCycle: "h23",
  } as const;
  const parts = new Intl.DateTimeFormat("en-US", format).formatToParts(now);
  const part = (name: string): string => parts.find(({ type }) => type === name)?.value ?? "";
  const days = weekdays.indexOf(part("weekday")) - weekday;
  const elapsed = (days * 24 + Number(part("hour"))) * 60 + Number(part("minute")) - minute;
  return (elapsed + minutesPerWeek) % minutesPerWeek < windowMinutes;
}

/** The builds of the members that are online, by their IDs. A member that reports no build is left out. */
export function onlineBuilds(cluster: KnowsMembers): Map<string, string> {
  const { nodes } = cluster.document.view();
  return new Map(
    namedMembers(cluster).flatMap(({ id, alive }) =>
      alive && nodes[id]?.build ? [[id, nodes[id].build]] : [],
    ),
  );
}

/** The build of the last update, if that update succeeded but left out a member that is online now and still lacks it. */
export function missedBuild(
  rollouts: readonly Rollout[],
  online: ReadonlyMap<string, string>,
): string | null {
  const update = rollouts.findLast(({ body }) => body.build !== null);
  const build = update?.body.build;
  if (update === undefined || !build || stateOf(update) !== "succeeded") return null;
  const lacks = (running: string): boolean =>
    update.body.isUndo ? isEarlierBuild(build, running) : isEarlierBuild(running, build);
  return update.body.absent.some(({ peer }) => lacks(online.get(peer) ?? build)) ? build : null;
}

/** Whether a build has failed in a rollout, or the owner has undone it. */
export function isRejected(rollouts: readonly Rollout[], build: string | null): boolean {
  const updates = rollouts.filter(({ body }) => body.build !== null);
  const last = updates.at(-1);
  // The owner is trying the build again, or has installed it after all.
  if (last?.body.build === build && ["running", "succeeded"].includes(stateOf(last))) return false;
  return updates.some(({ body, turns }, index) => {
    if (body.build !== build) return false;
    const hasFailed = turns.some(
      ({ turn, entry, result }) =>
        entry.handed &&
        (turn.action === "install" ? result?.outcome !== "done" : result?.canUndo !== undefined),
    );
    return hasFailed || updates[index + 1]?.body.isUndo === true;
  });
}

/** Why a rollout should start by itself now; null if none should. */
export function automaticCause(
  rollouts: readonly Rollout[],
  online: ReadonlyMap<string, string>,
  { isHeld, window }: Settings,
  now: number,
): "window" | "catch-up" | null {
  const newest = rollouts.at(-1);
  // After a failure, nothing happens by itself until the owner has tried again or has dismissed the failure.
  // The exception is a failure of apt, such as the outage of a mirror, which must not keep our own releases away.
  const isBlocked = newest && needsAttention(newest) && newest.turns.at(-1)?.turn.action !== "system-updates";
  if (isHeld || isBlocked || (newest && stateOf(newest) === "running")) return null;
  if (missedBuild(rollouts, online) !== null) return "catch-up";
  if (window === null || !isInWindow(window, now)) return null;
  const last = rollouts.findLast(({ body }) => body.cause === "window");
  return last !== undefined && now - Date.parse(last.entry.openedAt) < 24 * 3_600_000 ? null : "window";
}

/**
 * Whether the window may update the operating systems. A failed download has changed nothing, and is tried again. An
 * update that has failed on one host must not reach the next host without the owner.
 */
export function mayUpdateSystems(rollouts: readonly Rollout[]): boolean {
  const newest = rollouts.at(-1);
  if (newest === undefined || !needsAttention(newest)) return true;
  const last = newest.turns.at(-1);
  return last?.turn.action === "system-updates" && !last.entry.handed;
}

/** Starts the job that prepares an automatic rollout. That job records the rollout, so this planner proposes nothing. */
export function automaticPlanner(cluster: MemberContext): Planner {
  const attempts = new Map<string, number>();
  return async (signal) => {
    const rollouts = rolloutsOf(cluster.journal.entries());
    const cause = automaticCause(
      rollouts,
      onlineBuilds(cluster),
      updateSettings(cluster),
      cluster.deps.now(),
    );
    if (cause === null) return [];
    const now = cluster.deps.steadyNow();
    const key = `${cause} ${rollouts.length}`;
    if (now - (attempts.get(key) ?? Number.NEGATIVE_INFINITY) < retryMs) return [];
    attempts.set(key, now);
    const request = requestFor("runAutomaticUpdate", { cause });
    await askMember(cluster, cluster.self, request, { deadlineMs: 10_000, signal });
    return [];
  };
}
