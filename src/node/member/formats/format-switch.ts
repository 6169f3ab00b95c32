import { z } from "zod";
import { laneOf } from "#control/decisions.ts";
import type { Executor, Planner } from "#control/engine/controller.ts";
import { done } from "#control/engine/done.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { formatInForce, formatKind } from "#state/journal/format.ts";
import { newestFormat, oldestFormat } from "#version/formats.ts";
import { isPackageOnTrial } from "../../installation/package-trial.ts";
import { previousPackage } from "../../installation/previous-package.ts";
import { askLeader } from "../ask-leader.ts";
import type { MemberContext } from "../member-context.ts";
import type {
  HasClocks,
  KnowsMembers,
  ReadsDocument,
  ReadsJournal,
  UsesLocalStore,
} from "../member-roles.ts";
import { methods } from "../network/member-rpc.ts";
import type { ReconcilerFactory } from "../reconciler.ts";
import { formatLimit, formatSetting } from "./format-plan.ts";
import { formatOf, formatPlanOf } from "./member-format.ts";

type HasOptions = Pick<MemberContext, "options">;
type Leader = KnowsMembers & HasClocks & HasOptions & UsesLocalStore & Pick<MemberContext, "mesh">;

const requestTimeoutMs = 5_000;
const withFormat = z.object({ format: z.int().min(1) });
const switchBody = withFormat.extend({
  /**
   * True if some member already uses this format, so that this decision only records a fact. See `reportFormatInUse`.
   */
  inUse: z.boolean().optional(),
});

/**
 * A member's answer when the leader asks which format it can switch to. The answer is the newest format that the
 * member's version supports and that the member's copy of the setting `format` allows. A member whose update
 * has not succeeded yet allows no switch, because it may have to return to its previous package.
 */
export function allowedFormat({ document, options }: ReadsDocument & HasOptions): { format: number } {
  const { stateDir } = options.settings;
  if (isPackageOnTrial(stateDir) || previousPackage(stateDir) !== null) return { format: oldestFormat };
  return { format: Math.min(newestFormat, formatLimit(document.view().settings[formatSetting])) };
}

/** Proposes the next format once nothing delays it. */
export function formatPlanner(leader: Leader, explain: (reasons: readonly string[]) => void): Planner {
  return async (signal) => {
    const inForce = formatOf(leader);
    const current = `the cluster uses format ${inForce}`;
    const next = inForce + 1;
    if (next > newestFormat) {
      explain([current]);
      return [];
    }
    const obstacles = await obstaclesTo(next, leader, signal);
    explain([current, `the next format is ${next}`, ...obstacles]);
    if (obstacles.length > 0) return [];
    const reason = `every member supports format ${next}`;
    const draft = { kind: formatKind, body: { format: next }, agent: null, reason };
    return [{ ...draft, lane: laneOf(draft) }];
  };
}

/**
 * Executes a format switch, but first checks again that nothing prevents the switch. The decision may be old, because it
 * stays open while the cluster has no leader.
 */
export function formatExecutor(leader: Leader): Executor {
  return async ({ body }, signal) => {
    const { format, inUse } = switchBody.parse(body);
    const isDecided = inUse === true || format <= formatOf(leader);
    const [obstacle] = isDecided ? [] : await obstaclesTo(format, leader, signal);
    if (obstacle === undefined) return done(`the cluster switched to format ${format}`);
    const reason = `the switch to format ${format} was postponed: ${obstacle}`.slice(0, 1000);
    return { state: "abandoned", reason, cancelAcknowledged: false };
  };
}

/**
 * The reasons why the cluster cannot switch to `format` now. The members' published facts and settings may be outdated,
 * so this also asks each member directly which format it allows.
 */
async function obstaclesTo(format: number, leader: Leader, signal: AbortSignal): Promise<readonly string[]> {
  if (format > newestFormat) return ["the leader's version does not support that format"];
  const known = formatPlanOf(leader).obstacles;
  if (known.length > 0) return known;
  const { journal, mesh, self } = leader;
  const members = new Map(journal.members());
  const refusals = await Promise.all(
    [...members].map(async ([peer, { handle }]) => {
      try {
        const reply =
          peer === self
            ? allowedFormat(leader)
            : await mesh.request(peer, methods.allowedFormat, null, { deadlineMs: requestTimeoutMs, signal });
        if (withFormat.parse(reply).format >= format) return [];
        return [
          `the version, a running update or the setting ${formatSetting} on ${handle} does not allow the switch`,
        ];
      } catch (error) {
        signal.throwIfAborted();
        return [`${handle} has not confirmed that it supports the format (${messageOf(error)})`];
      }
    }),
  );
  const joined = [...journal.members()].filter(([peer]) => !members.has(peer));
  return [
    ...formatPlanOf(leader).obstacles,
    ...refusals.flat(),
    ...joined.map(([, { handle }]) => `${handle} has only just joined the cluster`),
  ];
}

/**
 * The reconciler that asks the leader to record the format that this member already uses, and cannot leave. The journal
 * has an older format if it predates `oldestFormat`, or if a restore or a recovery has removed a switch from it.
 */
export const reportFormatInUse: ReconcilerFactory = (member) => [
  {
    triggers: ["journal"],
    failureMessage: "could not report to the leader that this member already uses a newer format",
    level: "debug",
    run: async (signal) => {
      const format = formatOf(member);
      if (!member.journal.members().has(member.self) || !isUnrecorded(member, format)) return;
      await askLeader(
        member,
        { method: methods.formatInUse, body: { format }, take: handleFormatInUse },
        signal,
      );
    },
  },
];

/** The leader's part of `reportFormatInUse`. */
export async function handleFormatInUse(
  leader: ReadsJournal & Pick<MemberContext, "voter">,
  from: PeerId,
  body: Json,
): Promise<void> {
  const { format } = withFormat.parse(body);
  if (format > newestFormat || !isUnrecorded(leader, format)) return;
  const reason = `${leader.journal.members().get(from)?.handle ?? "a member"} already uses format ${format}`;
  await leader.voter.decide({ kind: formatKind, body: { format, inUse: true }, agent: null, reason });
}

function isUnrecorded({ journal }: ReadsJournal, format: number): boolean {
  const entries = journal.entries();
  const isSwitching = entries.some(({ kind, state }) => kind === formatKind && state === "open");
  return format > formatInForce(entries) && !isSwitching;
}
