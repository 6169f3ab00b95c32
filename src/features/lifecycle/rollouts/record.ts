import type { Shape } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { run, say } from "#health/text.ts";
import type { Json } from "#ids/json.ts";
import { askLeader } from "#node/member/ask-leader.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { requestFor } from "#node/member-job.ts";
import type { rolloutRecord } from "./contract.ts";
import { rolloutKind, stopKind } from "./decisions.ts";
import { openTurnOf, type Rollout, rolloutsOf, stateOf } from "./progress.ts";
import { rolloutTitle, stepTitle } from "./step-title.ts";

type RolloutRecord = Shape<typeof rolloutRecord>;

/** Why no other rollout may start; null if one may. */
export function runningRollout(rollouts: readonly Rollout[]): MicrocephError | null {
  const running = rollouts.find(
    (one) => openTurnOf(one) !== undefined || (one === rollouts.at(-1) && stateOf(one) === "running"),
  );
  if (running === undefined) return null;
  const turn = openTurnOf(running)?.turn;
  const step = turn === undefined ? "" : `, at the step "${stepTitle(turn.action, turn.name)}"`;
  return new MicrocephError(
    "ROLLOUT_REFUSED",
    `an update or a reboot of the cluster is already in progress${step}`,
    { hint: say`to follow it, ${run("open", { words: ["update", "status"] })}` },
  );
}

/** The leader's part of `recordOnLeader`. Idempotent. Throws ROLLOUT_REFUSED, NO_QUORUM or LEASE_LOST. */
export async function record(
  { journal, voter }: Pick<MemberContext, "journal" | "voter">,
  { start, stop }: RolloutRecord,
): Promise<void> {
  const rollouts = rolloutsOf(journal.entries());
  if (start !== undefined && !rollouts.some(({ body }) => body.id === start.id)) {
    const running = runningRollout(rollouts);
    if (running !== null) throw running;
    const what = rolloutTitle(start).replace("The", "the");
    const reason = {
      owner: `an operator requested ${what}`,
      window: `${what} is due in the weekly window`,
      "catch-up": `a member that was offline has missed ${what}`,
    }[start.cause];
    await voter.decide({ kind: rolloutKind, body: start as unknown as Json, agent: null, reason });
  }
  const stopped = rollouts.find(({ body }) => body.id === stop?.rollout);
  if (stop === undefined || stopped === undefined) return;
  const dismisses = stop.fault === null && stateOf(stopped) === "failed";
  if (stopped.stops.some((one) => one.fault === stop.fault && (one.dismisses ?? false) === dismisses)) return;
  const verb = dismisses ? "dismissed the failure of" : "cancelled";
  const reason = stop.fault ?? `an operator ${verb} the update or the reboot of the cluster`;
  await voter.decide({
    kind: stopKind,
    body: { ...stop, dismisses } as unknown as Json,
    agent: null,
    reason,
  });
}

/** Has the leader record the start or the end of a rollout. */
export function recordOnLeader(
  cluster: MemberContext,
  body: RolloutRecord,
  signal: AbortSignal,
): Promise<void> {
  return askLeader(cluster, requestFor("recordRollout", body), signal);
}
