import { isDeepStrictEqual } from "node:util";
import { unchangedIf } from "#api/contract/outcome.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { dayMs } from "#features/storage/snapshots/scheduling/periods.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { advanceRule, requestRule } from "#state/document/grace-period.ts";
import type { BackupRow, ChangedTarget, PlanChange } from "../contract.ts";
import { listBackups } from "../requests.ts";
import { keptByRule, longerRule } from "../saving/keep-rule.ts";
import {
  keepOf,
  type StoredPlan,
  settingsEntry,
  storeSettings,
  type Target,
  targetNamed,
  withKeep,
} from "./stored-targets.ts";
import { targetRow } from "./targets.ts";

const listTimeoutMs = 6_000;

/** The rule in force without the parts that only the waiting rule has added. An extension by a disk's rule is kept. */
function formerRule({ keep, pendingKeep: pending }: StoredPlan): string {
  return pending?.former !== undefined && longerRule(pending.former, pending.rule) === keep
    ? pending.former
    : keep;
}

function withRequestedRule(plan: StoredPlan, rule: string, now: number): StoredPlan {
  const former = formerRule(plan);
  const next = withKeep(plan, requestRule({ ...keepOf(plan), inForce: former }, rule, now, longerRule));
  return next.pendingKeep === undefined ? next : { ...next, pendingKeep: { ...next.pendingKeep, former } };
}

export function changePlan(
  cluster: Pick<WritesDocument, "document">,
  name: string,
  { keep, confirmed, ...change }: PlanChange,
  now: number,
): Target {
  const target = targetNamed(cluster, name);
  const given = Object.entries(change).filter(([, value]) => value !== undefined);
  const rule = keep ?? (confirmed ? target.plan.pendingKeep?.rule : undefined);
  if (given.length === 0 && rule === undefined) return target;
  let plan = { ...target.plan, ...Object.fromEntries(given) };
  if (rule !== undefined)
    plan = confirmed ? withKeep(plan, { inForce: rule }) : withRequestedRule(plan, rule, now);
  storeSettings(cluster, { ...target, plan });
  return targetNamed(cluster, name);
}

/** Changes the plan first, so that the request also succeeds if the repository cannot be read. */
export async function setPlan(
  { name, ...change }: PlanChange & { readonly name: string },
  call: Parameters<typeof listBackups>[1],
): Promise<ChangedTarget> {
  const { cluster, daemon, join } = call;
  const { plan } = targetNamed(cluster, name);
  const before = formerRule(plan);
  const target = changePlan(cluster, name, change, daemon.now());
  // A request without fields only reads the plan.
  const isChange = Object.values(change).some((value) => value !== undefined && value !== false);
  const row = {
    ...targetRow(cluster, target, daemon.now()),
    ...unchangedIf(isChange && isDeepStrictEqual(target.plan, plan)),
  };
  const { keep } = row.plan;
  const isShorter = longerRule(before, keep) !== longerRule(keep, keep);
  if (!isShorter || (change.keep === undefined && !change.confirmed)) return row;
  const signal = AbortSignal.any([call.signal, AbortSignal.timeout(listTimeoutMs)]);
  try {
    const backups = await listBackups(name, {
      cluster,
      daemon,
      join,
      ceph: call.ceph,
      signal,
      deadlineMs: listTimeoutMs,
    });
    return { ...row, shortened: { from: before, expiring: expiring(backups, keep, daemon.now()) } };
  } catch (error) {
    daemon.log.debug({ error: messageOf(error) }, "could not list the backups that a shorter rule deletes");
    return { ...row, shortened: { from: before, expiring: null } };
  }
}

/** An estimate from the list of backups. */
function expiring(backups: readonly BackupRow[], keep: string, now: number): string[] {
  const own = backups.filter((one) => one.own).map((one) => ({ ...one, time: Date.parse(one.at) }));
  const kept = [own, own.filter((one) => one.complete)].flatMap((group) => keptByRule(group, { keep, now }));
  return own.filter((one) => one.time <= now - dayMs && !kept.includes(one)).map(({ at }) => at);
}

/** The leader applies each shorter rule when its grace period ends. */
export const applyPendingRules: ReconcilerFactory = (member) => [
  {
    triggers: [],
    failureMessage: "could not apply the new retention rule of a backup target",
    run: async () => {
      const { document } = member;
      if (member.quorum.report().holder !== member.self || document.refetching) return;
      for (const target of settingsEntry.all(document.view().services).values()) {
        const next = advanceRule(keepOf(target.plan), member.deps.now());
        if (next !== null) settingsEntry.put(document, { ...target, plan: withKeep(target.plan, next) });
      }
    },
  },
];
