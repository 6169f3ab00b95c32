import { type Condition, defineCondition, type MemberRef } from "../../../health/condition.ts";
import type { RolloutScope } from "../../../health/remedies.ts";
import { mayRun, run, say, type Text } from "../../../health/text.ts";
import { memberById } from "../../../node/member/cluster-report.ts";
import { maintainedOf } from "../../../node/member/maintained.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { KnowsMembers } from "../../../node/member/member-roles.ts";
import { shortBuild } from "../../../version/build-text.ts";
import type { RolloutBody } from "./decisions.ts";
import { isTurnOwner } from "./outage-owner.ts";
import { faultOf, needsAttention, openTurnOf, type Rollout, rolloutsOf, stateOf } from "./progress.ts";
import { stepTitle } from "./step-title.ts";
import { overdueFault, overdueMinutes } from "./turn.ts";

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
  problem: ({ what, fault }) =>
    say`${what} has stopped, because ${fault}. No other {host|node} is updated or rebooted meanwhile`,
  advice: ({ name }) =>
    say`Check the screen, the power and the network cable of ${name}. If ${name} cannot be repaired, remove it from the cluster.`,
});

const failed = defineCondition<{ what: string; fault: string; rollout: Rollout }>({
  code: "ROLLOUT_STOPPED",
  severity: "warning",
  subject: ({ rollout }) => {
    const daemon = rollout.turns.at(-1)?.result?.stuckDaemon;
    return daemon === undefined ? {} : { daemon };
  },
  problem: ({ what, fault }) => say`${what} has stopped, and its remaining steps were not taken: ${fault}`,
  advice: ({ rollout }) => adviceAfter(rollout),
});

function adviceAfter({ body, turns }: Rollout): Text {
  const last = turns.at(-1);
  const stuck = last?.result?.stuckDaemon;
  if (stuck !== undefined)
    return say`The data of ${stuck} is kept, and only a corrected version can start that {daemon|service}. To install such a version, ${repetition(body, run)}`;
  const dismissal = say`To leave the cluster as it is and dismiss this warning, ${mayRun("cancelRollout")}.`;
  const retry = say`${dismissal} To try again after the cause is corrected,`;
  if (body.isUndo) return say`${retry} ${run("undoUpdate")}`;
  const canUndo =
    last?.turn.action === "install"
      ? turns.some(({ result }) => result?.outcome === "done")
      : last?.result?.canUndo;
  return canUndo
    ? say`${retry} ${repetition(body, mayRun)}. To return to the previous version, ${run("undoUpdate")}`
    : say`${retry} ${repetition(body, run)}`;
}

function repetition({ steps, build, isOwnPackage }: RolloutBody, offer: typeof run): ReturnType<typeof run> {
  const reboot = steps.find(({ action }) => action === "reboot");
  const scope: RolloutScope = {
    reboot: reboot === undefined ? "never" : reboot.ifNeeded ? "if-needed" : "always",
    systemUpdates: steps.some(({ action }) => action === "system-updates"),
  };
  return offer(build === null ? "repeatReboot" : isOwnPackage ? "repeatOwnUpdate" : "repeatUpdate", scope);
}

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
  const [newest, previous] = rolloutsOf(cluster.journal.entries()).toReversed();
  if (newest === undefined) return [];
  // While a corrected package is being installed, the earlier failure still explains the daemon that it has left down.
  const stuck = stateOf(newest) === "running" ? previous?.turns.at(-1)?.result?.stuckDaemon : undefined;
  const lasts = previous !== undefined && stuck !== undefined && !isUp(cluster, stuck);
  return (lasts ? [newest, previous] : [newest]).flatMap((rollout) => conditionsOf(cluster, rollout, now));
}

function isUp({ cephView }: Pick<MemberContext, "cephView">, daemon: string): boolean {
  const [type, id = ""] = daemon.split(".");
  return type === "osd" ? cephView.osds?.get(Number(id))?.up === true : cephView.quorum.includes(id);
}

function conditionsOf(cluster: KnowsMembers, rollout: Rollout, now: number): Condition[] {
  const { build } = rollout.body;
  const what = build === null ? "The reboot of the cluster" : `The update to ${shortBuild(build)}`;
  const fault = faultOf(rollout) ?? unrecordedFault(cluster, rollout, now);
  const turn = openTurnOf(rollout)?.turn;
  if (fault !== null && turn !== undefined) return [stalled.raise({ what, fault, name: turn.name ?? "" })];
  if (fault !== null) return needsAttention(rollout) ? [failed.raise({ what, fault, rollout })] : [];
  if (stateOf(rollout) !== "running") return [];
  const step = turn ? `, at the step "${stepTitle(turn.action, turn.name)}"` : "";
  const host = memberById(cluster, turn?.peer);
  // An operator's own maintenance outlasts the turn.
  const isInOutage = host !== undefined && isTurnOwner(maintainedOf(cluster.document, host.handle)?.owner);
  return [running.raise({ what, step, member: isInOutage ? { id: host.id, name: host.name } : undefined })];
}
