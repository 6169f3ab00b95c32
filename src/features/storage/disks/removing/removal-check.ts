import { z } from "zod";
import { isUnanswered } from "#ceph/command/arguments.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import { applyChanges, type Change } from "#ceph/placement/changes.ts";
import { predictor } from "#ceph/placement/gate.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { planDomains } from "#ceph/plan/class-domains.ts";
import { crushSettings, narrowingForRemoval, parseDomainSpec } from "#ceph/plan/crush-spec.ts";
import { type CrushStep, isNarrower, ourRules } from "#ceph/plan/failure-domain.ts";
import { authorOfDefault } from "#control/crush/copy-records.ts";
import { estimateCrushChange } from "#control/crush/crush-estimate.ts";
import {
  classesOfOsds,
  confirmedRemoval,
  leavingOsds,
  needsRacks,
  readCrush,
} from "#control/crush/crush-facts.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { allowedMoveBytes, isFreeStep } from "#features/storage/failure-domain/consent.ts";
import { afterMoves, pendingMoves } from "#features/storage/failure-domain/pending-moves.ts";
import { expectedRoles, readMetadataServers } from "#node/member/expected-roles.ts";
import { inMaintenance } from "#node/member/maintained-osds.ts";
import type { Forecasts, KnowsMembers, WritesDocument } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { judgeRemoval, type Leavers, type RemovalQuestion, type RemovalVerdict } from "./removal-verdict.ts";

/** MicroCeph's options, for what would leave fewer hosts or racks with OSDs than there are copies. */
export const spareConsent = {
  confirmDowngrade: z.boolean().default(false),
  prohibitScaledown: z.boolean().default(false),
};
export type SpareConsent = Readonly<Record<keyof typeof spareConsent, boolean>>;

const noSteps = { dueStep: null, dueMoves: [], downgrade: null, shrinksOwnPools: false };

/** What the removal of OSDs would lead to, and why it would be refused. Changes nothing. `added` are new OSDs that count as present. */
export async function planSpare(
  cluster: KnowsMembers & Forecasts,
  leavers: Leavers,
  { confirmDowngrade, prohibitScaledown }: SpareConsent,
  call: CallOptions,
  added: readonly Change[] = [],
): Promise<RemovalVerdict> {
  const { placement } = cluster.deps.cephNode;
  // A member without disks moves no data, so no manager has to report the usage.
  const movesData = leavers.osds.length > 0;
  const snapshot = await (movesData
    ? readReported(placement, call, leavers.osds)
    : placement.read({ ...call, withoutUsage: true }));
  const alsoLeaving = leavingOsds(cluster.document.view().removals).filter(
    (osd) => !leavers.osds.includes(osd),
  );
  const steps = movesData ? await leaderSteps(cluster, snapshot, alsoLeaving, leavers.osds, call) : noSteps;
  const { needed } = await readMetadataServers(commandsOf(cluster), snapshot, call);
  const roles = expectedRoles(cluster, needed, { ...(leavers.member && { leaving: leavers.member }) });
  const predict = predictor(placement, snapshot, call.signal);
  return judgeRemoval(
    applyChanges(snapshot, added),
    {
      leavers,
      confirmDowngrade,
      prohibitScaledown,
      alsoLeaving,
      ...steps,
      roles,
      maintenance: inMaintenance(cluster),
    },
    (changes) => predict([...added, ...changes]),
  );
}

/**
 * How OSDs are to be removed: `drain` if the others can take all data, `fewer-copies` if that was confirmed. Requests a
 * confirmed downgrade of the failure domain. Throws OSD_NEEDED, MDS_NEEDED, DOWNGRADE_UNCONFIRMED.
 */
export async function checkSpare(
  cluster: KnowsMembers & WritesDocument & Forecasts,
  leavers: Leavers,
  consent: SpareConsent,
  call: CallOptions,
): Promise<Pick<RemovalVerdict, "mode" | "downgrades">> {
  const { mode, downgrades, refusal } = await planSpare(cluster, leavers, consent, call);
  if (refusal !== null) throw refusal;
  if (downgrades) {
    const { osds } = await commandsOf(cluster).osdDump(call);
    const uuids = osds.filter(({ id }) => leavers.osds.includes(id)).map(({ uuid }) => uuid);
    cluster.document.setSetting(crushSettings.spec, JSON.stringify(narrowingForRemoval(uuids)));
  }
  return { mode, downgrades };
}

/**
 * Changes whenever a removal begins or ends. `checkSpare` takes seconds, and a removal that was accepted meanwhile may
 * rely on the checked OSDs. Repeat the check if this value has changed, and await nothing before the request.
 */
export function knownRemovals({ document, journal }: KnowsMembers): string {
  return `${leavingOsds(document.view().removals)} ${purgedOsds(journal.entries()).size}`;
}

/**
 * As `checkSpare` for OSDs that are lost, whose removal nothing refuses: `drain` only where the failure domain gives
 * way, which it does for as long as they are being removed. `warning`: why it cannot.
 */
export async function giveWayToLost(
  cluster: KnowsMembers & WritesDocument & Forecasts,
  leavers: Leavers,
  consent: SpareConsent,
  call: CallOptions,
): Promise<{ readonly mode: "drain" | "fewer-copies"; readonly warning?: string }> {
  try {
    const { downgrades } = await checkSpare(cluster, leavers, consent, call);
    return { mode: downgrades ? "drain" : "fewer-copies" };
  } catch (error) {
    const isRefused =
      isMicrocephError(error, "OSD_NEEDED") || isMicrocephError(error, "DOWNGRADE_UNCONFIRMED");
    if (!isRefused && !isUnanswered(error)) throw error;
    const warning = `data might have fewer copies than configured, because the failure domain could not be lowered (to change the failure domain, use \`microceph cluster failure-domain set\`): ${messageOf(error)}`;
    return { mode: "fewer-copies", warning };
  }
}

/** Asks the leader's own planner what it is about to do, and what it would do for a confirmed downgrade. */
async function leaderSteps(
  cluster: KnowsMembers & Forecasts,
  snapshot: PlacementSnapshot,
  alsoLeaving: readonly number[],
  leavers: readonly number[],
  call: CallOptions,
): Promise<
  Pick<RemovalQuestion, "dueStep" | "dueMoves" | "downgrade" | "defaultsToRacks" | "shrinksOwnPools">
> {
  const state = await readCrush(commandsOf(cluster), call);
  if (state === "no manager") throw new MicrocephError("DEADLINE_EXCEEDED", "no Ceph manager is active");
  if (state === "no OSDs") return noSteps;
  const { settings, removals } = cluster.document.view();
  const spec = parseDomainSpec(settings[crushSettings.spec]);
  const current = {
    ...state,
    spec,
    osds: state.osds.filter(({ id }) => !alsoLeaving.includes(id)),
    ...confirmedRemoval(state, spec, removals),
    stableMs: Number.POSITIVE_INFINITY,
  };

  // Zones that were just set become racks within seconds, and the rule over racks then follows.
  const pending = pendingMoves(cluster, { buckets: state.tree.buckets, needsRacks: needsRacks(state) });
  const zoned = { ...current, osds: afterMoves(current.osds, pending) };
  const leadsToRacks = planDomains(zoned, { settleMs: 0 }).next?.to === "rack";
  const [facts, moves] = leadsToRacks ? [zoned, pending] : [current, []];

  /** The leader widens the failure domain only if the data fits and may move. */
  const willBeMade = async (step: CrushStep): Promise<boolean> => {
    if (facts.givesWay && isNarrower(step.to, step.from)) return true;
    const change = { moves, domain: step };
    const { placement } = cluster.deps.cephNode;
    const { moved, obstacles } = await estimateCrushChange(
      placement,
      snapshot,
      change,
      alsoLeaving,
      call.signal,
    );
    return obstacles.length === 0 && (moved.bytes <= allowedMoveBytes(cluster) || isFreeStep(cluster, step));
  };
  const planned = planDomains(facts, { settleMs: 0 }).next;
  const dueStep = planned !== null && (await willBeMade(planned)) ? planned : null;

  const dueRule = dueStep === null || dueStep.keepsDefault ? null : ourRules[dueStep.to];
  const { next } = planDomains(
    {
      ...facts,
      defaultRule: dueRule ?? facts.defaultRule,
      pools: facts.pools.map((pool) =>
        dueRule !== null && dueStep?.pools.includes(pool.name) ? { ...pool, rule: dueRule } : pool,
      ),
      classPools: facts.classPools.map((pool) =>
        dueStep?.pools.includes(pool.name) ? { ...pool, shape: { ...pool.shape, domain: dueStep.to } } : pool,
      ),
      osds: facts.osds.filter(({ id }) => !leavers.includes(id)),
      givesWay: true,
      leavingClasses: classesOfOsds(state, leavers),
    },
    { settleMs: 0 },
  );
  return {
    dueStep,
    dueMoves: dueStep === null ? [] : moves,
    downgrade: next?.to === "osd" && next.from !== "osd" ? next : null,
    defaultsToRacks: (dueRule ?? facts.defaultRule) === ourRules.rack,
    shrinksOwnPools:
      (await authorOfDefault(commandsOf(cluster), state.chosenSize, cluster.journal.entries(), call)) !==
      "owner",
  };
}
