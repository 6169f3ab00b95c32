import { updateOffer } from "#features/lifecycle/releases/offer.ts";
import { upgradeAdvice } from "#features/lifecycle/upgrade/mixed-releases.ts";
import { type Condition, defineCondition, type MemberRef, type Subject } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { unfinishedUpdateOf } from "#node/installation/unfinished-fact.ts";
import { memberById, namedMembers } from "#node/member/cluster-report.ts";
import { maintainedOf } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { adviceAfter, type Stop } from "./advice.ts";
import { isTurnOwner } from "./outage-owner.ts";
import {
  faultOf,
  logLinesOf,
  needsAttention,
  openTurnOf,
  type Rollout,
  rolloutsOf,
  stateOf,
} from "./progress.ts";
import { rolloutTitle, stepTitle } from "./step-title.ts";
import { overdueFault, overdueMinutes } from "./turn.ts";
import { undoTarget } from "./undo.ts";

const running = defineCondition<{ what: string; step: string; member: MemberRef | undefined }>({
  code: "ROLLOUT_RUNNING",
  severity: "info",
  // The subject is the member that the rollout has put into maintenance.
  subject: ({ member }) => (member === undefined ? {} : { member }),
  problem: ({ what, step }) => say`${what} is in progress${step}`,
});

const stalled = defineCondition<{ what: string; fault: string; name: string }>({
  code: "ROLLOUT_STOPPED",
  severity: "warning",
  problem: ({ what, fault }) => say`${what} has stopped, because ${fault}`,
  advice: ({ name }) =>
    say`No other {host|node} is updated or rebooted meanwhile. Check the screen, the power and the network cable of ${name}. If ${name} cannot be repaired, remove it from the cluster.`,
});

/** `fault` is undefined if the owner has cancelled the rollout. */
type Stopped = Stop & { readonly fault: string | undefined };

const stopped = {
  code: "ROLLOUT_STOPPED",
  severity: "warning",
  subject: ({ rollout }: Stopped): Subject => {
    const daemon = rollout.turns.at(-1)?.result?.stuckDaemon;
    return daemon === undefined ? {} : { daemon };
  },
  quoted: ({ fault }: Stopped): string | undefined => fault,
  logLines: ({ rollout }: Stopped) => logLinesOf(rollout),
  advice: adviceAfter,
} as const;

const failed = defineCondition<Stopped>({
  ...stopped,
  problem: ({ rollout }) => say`${rolloutTitle(rollout.body)} has stopped`,
});

const leftUnfinished = defineCondition<Stopped>({
  ...stopped,
  healthCheck: "an update has stopped and is unfinished",
  problem: ({ rollout, fault }) =>
    say`${rolloutTitle(rollout.body)} ${fault === undefined ? "was cancelled" : "has stopped"} and is unfinished`,
});

/** The weekly window gets one more attempt before the owner is warned that the update's fixes are not in use. */
const overdueMs = 8 * 86_400_000;

const waitsToFinish = defineCondition<{ names: readonly string[]; isOverdue: boolean }>({
  code: "UPGRADE_PENDING",
  severity: ({ isOverdue }) => (isOverdue ? "warning" : "info"),
  problem: ({ names }) =>
    say`The update of ${names.join(", ")} is unfinished, so {daemons|services} still start with the programs of the previous package`,
  advice: upgradeAdvice,
});

/** The leader records an overdue host. This also notices one while there is no leader, because the host was needed for that. */
function unrecordedFault(cluster: KnowsMembers, rollout: Rollout, now: number): string | null {
  const turn = openTurnOf(rollout)?.turn;
  const host = memberById(cluster, turn?.peer);
  if (turn === undefined || turn.action === "restart-daemons" || host?.alive !== false) return null;
  const outage = maintainedOf(cluster.document, host.handle);
  const isOverdue =
    outage !== null &&
    isTurnOwner(outage.owner) &&
    now - Date.parse(outage.at) > overdueMinutes[turn.action] * 60_000;
  return isOverdue ? overdueFault(turn.action, turn.name) : null;
}

export function rolloutConditions(
  cluster: KnowsMembers & Pick<MemberContext, "cephView">,
  now: number,
): Condition[] {
  const rollouts = rolloutsOf(cluster.journal.entries());
  const [newest, previous] = rollouts.toReversed();
  if (newest === undefined) return [];
  const update = rollouts.findLast(({ body }) => body.build !== null);
  const unfinished = update === undefined ? [] : unfinishedConditions(cluster, update, now);
  if (unfinished.some(({ code }) => code === stopped.code)) {
    if (newest === update) return unfinished;
    // The failure of a later reboot needs an incident of its own, with its own advice.
    const reboot = conditionsOf(cluster, newest, now).map((one) => ({ ...one, incidentId: "reboot" }));
    return [...unfinished, ...reboot];
  }
  // While a corrected package is being installed, the earlier failure still explains the daemon that it has left down.
  const stuck = stateOf(newest) === "running" ? previous?.turns.at(-1)?.result?.stuckDaemon : undefined;
  const lasts = previous !== undefined && stuck !== undefined && !isUp(cluster, stuck);
  const shown = lasts ? [newest, previous] : [newest];
  return [...shown.flatMap((rollout) => conditionsOf(cluster, rollout, now)), ...unfinished];
}

/** An update is reported for as long as a member has not finished or undone it. The owner cannot dismiss that. */
function unfinishedConditions(cluster: KnowsMembers, rollout: Rollout, now: number): Condition[] {
  const { nodes } = cluster.document.view();
  const members = namedMembers(cluster).map(({ id, name, alive }) => {
    const update = unfinishedUpdateOf(nodes[id]);
    return { name, alive, update, build: nodes[id]?.build ?? null, programs: update ?? { kept_units: [] } };
  });
  const state = stateOf(rollout);
  if (state === "running" || members.every(({ update }) => update === undefined)) return [];
  const online = members.filter(({ alive }) => alive);
  const restart = rollout.turns.find(({ turn }) => turn.action === "restart-daemons")?.result;
  // The restart is skipped for a new series, which the owner then tries outside the rollout.
  const isAsPlanned = state === "succeeded" || restart?.outcome === "skipped";
  const trialFault = rollout.body.isUndo
    ? undefined
    : members.find(({ update }) => update?.fault)?.update?.fault;
  if (isAsPlanned && trialFault === undefined) {
    const waiting = online.flatMap(({ name, update }) => (update ? { name, ...update } : []));
    const isOverdue = waiting.some(({ since }) => now - Date.parse(since) > overdueMs);
    const names = waiting.map(({ name }) => name).sort();
    return names.length === 0 ? [] : [waitsToFinish.raise({ names, isOverdue })];
  }
  const canUndo = "build" in undoTarget(online) && restart?.canUndo !== false;
  const unfinished = { canUndo, hasFailedTrial: trialFault !== undefined };
  const fault = (isAsPlanned ? null : faultOf(rollout)) ?? trialFault;
  return [leftUnfinished.raise({ rollout, fault, offered: offeredBuild(cluster), unfinished })];
}

function offeredBuild(cluster: KnowsMembers): string | null {
  return updateOffer(cluster).available?.build ?? null;
}

function isUp({ cephView }: Pick<MemberContext, "cephView">, daemon: string): boolean {
  const [type, id = ""] = daemon.split(".");
  return type === "osd" ? cephView.osds?.get(Number(id))?.up === true : cephView.quorum.includes(id);
}

function conditionsOf(cluster: KnowsMembers, rollout: Rollout, now: number): Condition[] {
  const what = rolloutTitle(rollout.body);
  const fault = faultOf(rollout) ?? unrecordedFault(cluster, rollout, now);
  const turn = openTurnOf(rollout)?.turn;
  if (fault !== null && turn !== undefined) return [stalled.raise({ what, fault, name: turn.name ?? "" })];
  if (fault !== null && needsAttention(rollout))
    return [failed.raise({ rollout, fault, offered: offeredBuild(cluster) })];
  if (stateOf(rollout) !== "running") return [];
  const step = turn ? `, at the step "${stepTitle(turn.action, turn.name)}"` : "";
  const host = memberById(cluster, turn?.peer);
  // An operator's own maintenance outlasts the turn.
  const isInOutage = host !== undefined && isTurnOwner(maintainedOf(cluster.document, host.handle)?.owner);
  return [running.raise({ what, step, member: isInOutage ? { id: host.id, name: host.name } : undefined })];
}
