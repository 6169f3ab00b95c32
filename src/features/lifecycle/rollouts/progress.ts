import { kinds, laneOf } from "#control/decisions.ts";
import type { Proposal } from "#control/engine/controller.ts";
import type { LogLines } from "#health/log-quote.ts";
import { derived } from "#ids/derived.ts";
import { peerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";
import type { RolloutReport, StepStatus } from "./contract.ts";
import {
  type RolloutBody,
  type RolloutStep,
  rolloutBody,
  rolloutKind,
  type StopBody,
  stopBody,
  stopKind,
  type Turn,
  type TurnResult,
  turnBody,
  turnResult,
} from "./decisions.ts";
import { stepTitle } from "./step-title.ts";

/** How long a step may wait for the cluster to be ready, counted from the end of the previous step. */
export const patienceMinutes = 30;

export interface RecordedTurn {
  readonly entry: Entry;
  readonly turn: Turn;
  /** Null while the turn is open. */
  readonly result: TurnResult | null;
}

/** Everything that the journal says about one rollout. */
export interface Rollout {
  readonly entry: Entry;
  readonly body: RolloutBody;
  readonly turns: readonly RecordedTurn[];
  readonly stops: readonly (StopBody & { readonly at: string })[];
}

const abandoned: TurnResult = { outcome: "failed", pauseMs: null, taskMs: null };

/** Entries never change, and ten years of weekly updates have hundreds of rollouts, so each is parsed only once. */
const parsedBodies = new WeakMap<Entry, RolloutBody | undefined>();

function parseTurn(entry: Entry): RecordedTurn | null {
  const turn = turnBody.safeParse(entry.body).data;
  const closed = entry.state === "done" ? (turnResult.safeParse(entry.result).data ?? abandoned) : abandoned;
  return turn ? { entry, turn, result: entry.state === "open" ? null : closed } : null;
}

/** All rollouts, oldest first. An entry that this version cannot read is ignored. */
export function rolloutsOf(entries: readonly Entry[]): Rollout[] {
  return [...derived(entries, readRollouts)];
}

function readRollouts(entries: readonly Entry[]): readonly Rollout[] {
  const rollouts = new Map<
    unknown,
    Pick<Rollout, "entry" | "body"> & { turns: Entry[]; stops: Rollout["stops"][number][] }
  >();
  for (const entry of entries) {
    if (entry.kind === rolloutKind) {
      const body = parsedBodies.get(entry) ?? rolloutBody.safeParse(entry.body).data;
      parsedBodies.set(entry, body);
      if (body && !rollouts.has(body.id)) rollouts.set(body.id, { entry, body, turns: [], stops: [] });
    } else if (entry.kind === stopKind) {
      const stop = stopBody.safeParse(entry.body).data;
      if (stop) rollouts.get(stop.rollout)?.stops.push({ ...stop, at: entry.openedAt });
    } else if (entry.kind === kinds.turn) {
      rollouts.get(fieldsOf(entry.body).rollout)?.turns.push(entry);
    }
  }
  return [...rollouts.values()].map(({ turns, ...rollout }) => {
    let parsed: readonly RecordedTurn[] | undefined;
    return {
      ...rollout,
      // The turns of an old rollout are rarely needed.
      get turns(): readonly RecordedTurn[] {
        parsed ??= turns.flatMap((entry) => parseTurn(entry) ?? []);
        return parsed;
      },
    };
  });
}

export function openTurnOf({ turns }: Rollout): RecordedTurn | undefined {
  return turns.find(({ result }) => result === null);
}

function failedTurnOf({ turns }: Rollout): RecordedTurn | undefined {
  return turns.find(({ result }) => result?.outcome === "failed" || result?.outcome === "rolled-back");
}

function isCancelled({ stops }: Rollout): boolean {
  return stops.some(({ fault, dismisses }) => fault === null && !dismisses);
}

/** Whether the rollout has failed, and the owner has not dismissed that failure. */
export function needsAttention(rollout: Rollout): boolean {
  return stateOf(rollout) === "failed" && !rollout.stops.some(({ dismisses }) => dismisses);
}

export function recordedFaultOf({ stops }: Rollout): StopBody | undefined {
  return stops.find(({ fault }) => fault !== null);
}

/** The lines of a log that explain `faultOf`. */
export function logLinesOf(rollout: Rollout): LogLines | undefined {
  return recordedFaultOf(rollout)?.logLines ?? failedTurnOf(rollout)?.result?.logLines;
}

/** Why the rollout has stopped; null if no fault has stopped it. */
export function faultOf(rollout: Rollout): string | null {
  // The leader is about to close the turn, and only then is it known whether the update can be undone.
  if (openTurnOf(rollout)?.turn.action === "restart-daemons") return null;
  const recorded = recordedFaultOf(rollout)?.fault;
  if (recorded) return recorded;
  const failed = failedTurnOf(rollout);
  // A turn that has not begun is abandoned when the owner cancels the rollout.
  return failed === undefined || (failed.entry.state === "abandoned" && isCancelled(rollout))
    ? null
    : failed.entry.reason;
}

export function stateOf(rollout: Rollout): RolloutReport["state"] {
  if (openTurnOf(rollout) !== undefined) return "running";
  if (faultOf(rollout) !== null) return "failed";
  if (rollout.turns.length >= rollout.body.steps.length && !failedTurnOf(rollout)) return "succeeded";
  return isCancelled(rollout) ? "cancelled" : "running";
}

/** The steps that have no turn yet, in the planned order. */
function remainingSteps({ body, turns }: Rollout): RolloutStep[] {
  const keyOf = ({ action, peer }: RolloutStep): string => `${action} ${peer}`;
  const begun = new Set(turns.map(({ turn }) => keyOf(turn)));
  return body.steps.filter((step) => !begun.has(keyOf(step)));
}

/** The restart of the daemons moves the virtual IP, so the steps of its new holder are then postponed to the end. */
function nextStep(rollout: Rollout, holders: readonly string[]): RolloutStep | undefined {
  const steps = remainingSteps(rollout);
  if (!rollout.turns.some(({ turn }) => turn.action === "restart-daemons")) return steps[0];
  return steps.find(({ peer }) => peer === null || !holders.includes(peer)) ?? steps[0];
}

/**
 * The turn that the leader opens next. Only the newest rollout continues, and only while no turn at all is open.
 * @param holders the members that hold the virtual IP
 */
export function nextTurn(entries: readonly Entry[], holders: readonly string[]): Proposal[] {
  if (entries.some(({ kind, state }) => kind === kinds.turn && state === "open")) return [];
  const rollout = rolloutsOf(entries).at(-1);
  if (rollout === undefined || stateOf(rollout) !== "running") return [];
  const { id, steps, build, wasWhole } = rollout.body;
  const index = rollout.turns.length;
  const step = nextStep(rollout, holders);
  if (step === undefined) return [];
  const since = Date.parse(rollout.turns.at(-1)?.entry.closedAt ?? rollout.entry.openedAt);
  const beginBy = new Date(since + patienceMinutes * 60_000).toISOString();
  const turn: Turn = { ...step, rollout: id, index, build, wasWhole, beginBy };
  const draft = {
    kind: kinds.turn,
    body: turn as unknown as Json,
    agent: step.peer === null ? null : peerId(step.peer),
    reason: `step ${index + 1} of ${steps.length}: ${stepTitle(step.action, step.name)}`,
  };
  return [{ ...draft, lane: laneOf(draft) }];
}

/** @param activity what the open turn is doing, which only the leader knows */
export function reportOf(rollout: Rollout, activity: string): RolloutReport {
  const { body, turns, stops, entry } = rollout;
  const state = stateOf(rollout);
  const willContinue = state === "running" && stops.length === 0;
  const ordered = [...turns.map(({ turn }) => turn), ...remainingSteps(rollout)];
  const steps = ordered.map(({ action, name: node }, index): StepStatus => {
    const turn = turns[index];
    if (turn === undefined) return { action, node, state: willContinue ? "waiting" : "not-run", detail: "" };
    if (turn.result === null) return { action, node, state: "running", detail: activity };
    const wasCancelled = turn.entry.state === "abandoned" && isCancelled(rollout);
    return { action, node, state: wasCancelled ? "not-run" : turn.result.outcome, detail: turn.entry.reason };
  });
  const pauses = turns.flatMap(({ entry, result }) =>
    entry.state === "done" && result?.outcome !== "skipped" ? [result?.pauseMs ?? null] : [],
  );
  const measured = pauses.filter((pause) => pause !== null);
  const logLines = logLinesOf(rollout);
  return {
    id: body.id,
    state,
    cause: body.cause,
    build: body.build,
    ...(body.isUndo && { isUndo: true }),
    ...(body.node !== undefined && { node: body.node }),
    startedAt: entry.openedAt,
    endedAt: state === "running" ? null : (turns.at(-1)?.entry.closedAt ?? stops[0]?.at ?? null),
    steps,
    absent: body.absent.map(({ name }) => name),
    error: faultOf(rollout),
    ...(logLines && { logLines }),
    longestPauseMs: measured.length === 0 ? null : Math.max(...measured),
    isPausePartial: measured.length < pauses.length,
  };
}

/** How long the last measured reboot of a member took; null if none was measured. */
export function lastRebootMs(rollouts: readonly Rollout[], peer: string): number | null {
  const last = rollouts
    .flatMap(({ turns }) => turns)
    .findLast(({ turn, result }) => turn.action === "reboot" && turn.peer === peer && result?.taskMs);
  return last?.result?.taskMs ?? null;
}
