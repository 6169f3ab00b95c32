import type { Condition } from "#health/condition.ts";
import { isMisread } from "#ids/misread-text.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { localOffsetMinutes } from "#process/time-zone.ts";
import { readSecrets, useRepository } from "../access.ts";
import { passphraseMisread, targetInsideCluster } from "../checking/condition-kinds.ts";
import { insideClusterReason } from "./inside-cluster.ts";
import { parseLocation } from "./location.ts";
import { changeState, type Target, targetsIn } from "./stored-targets.ts";

// Earlier versions accepted targets that `target add` now refuses, and a mount or a name can change later. Such a target
// keeps working, and its runner publishes a warning.

const intervalMs = 3_600_000;
/** A warning should end soon after its remedy. */
const warnedIntervalMs = 30_000;

export function reviewConditions({ name, state }: Pick<Target, "name" | "state">): Condition[] {
  return [
    ...(state.insideCluster == null
      ? []
      : [targetInsideCluster.raise({ name, reason: state.insideCluster })]),
    ...(state.hasMisreadPassphrase ? [passphraseMisread.raise(name)] : []),
  ];
}

async function review(member: MemberContext, target: Target, signal: AbortSignal): Promise<void> {
  const { id, kind, url, state } = target;
  const utcOffsetMinutes = localOffsetMinutes(Date.now());
  if (utcOffsetMinutes !== state.utcOffsetMinutes) changeState(member, id, () => ({ utcOffsetMinutes }));
  const secrets = await readSecrets({ ceph: commandsOf(member), signal }, id);
  const hasMisreadPassphrase = isMisread(secrets.passphrase);
  if (hasMisreadPassphrase !== (state.hasMisreadPassphrase ?? false))
    changeState(member, id, () => ({ hasMisreadPassphrase }));
  const insideCluster = await insideClusterReason(member, parseLocation(url));
  if (insideCluster !== undefined && insideCluster !== (state.insideCluster ?? null))
    changeState(member, id, () => ({ insideCluster }));
  if (kind !== "sftp" || state.sftp?.path != null) return;
  const node = { daemon: { settings: member.options.settings }, signal };
  const server = await useRepository(node, { location: target, secrets }, (one) => one.describeServer());
  if (state.sftp === undefined || server.sftp?.path != null) changeState(member, id, () => server);
}

export const reviewTargets: ReconcilerFactory = (member) => {
  const reviewedAt = new Map<string, number>();
  const reviewIfDue = async (target: Target, signal: AbortSignal): Promise<void> => {
    const now = member.deps.steadyNow();
    const everyMs = reviewConditions(target).length > 0 ? warnedIntervalMs : intervalMs;
    const last = reviewedAt.get(target.id);
    if (target.runner !== member.self || (last !== undefined && now - last < everyMs)) return;
    await review(member, target, signal);
    reviewedAt.set(target.id, now);
  };
  return [
    {
      triggers: [],
      failureMessage: "could not review a backup target",
      level: "debug",
      run: async (signal) => {
        await Promise.all(targetsIn(member).map((target) => reviewIfDue(target, signal)));
      },
    },
  ];
};
