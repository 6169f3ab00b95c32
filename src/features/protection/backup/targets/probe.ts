import { isDeepStrictEqual } from "node:util";
import { messageOf } from "#errors/microceph-error.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { readSecrets, requireDiskOf, useRepository } from "../access.ts";
import { concernsTarget, faultIn } from "../restic/restic-errors.ts";
import { changeState, type Target, targetsIn } from "./stored-targets.ts";

// Between two backups, the runner probes its targets, so that the operator hears of a problem before a backup is missed.

/** A probe of a server starts restic, and may wake the server's disks. A probe of a directory only reads the mounts. */
const serverIntervalMs = 3_600_000;
const failedServerIntervalMs = 300_000;

/** @param probedAt when the target was last probed, on the clock of `now` */
export function isProbeDue(
  { kind, plan, state }: Pick<Target, "kind" | "plan" | "state">,
  probedAt: number | undefined,
  now: number,
): boolean {
  if (plan.every_seconds === null || state.running !== null) return false;
  if (kind === "directory" || probedAt === undefined) return true;
  return now - probedAt >= (state.unreachable === null ? serverIntervalMs : failedServerIntervalMs);
}

/** Returns the error that a backup would end with, or null. Throws if the cause is in the cluster. */
async function probe(member: MemberContext, target: Target, signal: AbortSignal): Promise<unknown> {
  const node = { daemon: { settings: member.options.settings }, signal };
  const secrets =
    target.kind === "directory" ? null : await readSecrets({ ceph: commandsOf(member), signal }, target.id);
  try {
    if (secrets === null) await requireDiskOf(node, target);
    else await useRepository(node, { location: target, secrets }, (one) => one.id());
    return null;
  } catch (error) {
    if (!concernsTarget(error)) throw error;
    return error;
  }
}

export const probeTargets: ReconcilerFactory = (member) => {
  const probedAt = new Map<string, number>();
  const probeIfDue = async (target: Target, signal: AbortSignal): Promise<void> => {
    const { id, runner, state } = target;
    const now = member.deps.steadyNow();
    if (runner !== member.self || !isProbeDue(target, probedAt.get(id), now)) return;
    probedAt.set(id, now);
    const error = await probe(member, target, signal);
    const [unreachable, unreachableFault] = [error === null ? null : messageOf(error), faultIn(error)];
    const isSame = (unreachable === null) === (state.unreachable === null);
    if (!isSame || (unreachable !== null && !isDeepStrictEqual(unreachableFault, state.unreachableFault)))
      changeState(member, id, () => ({ unreachable, unreachableFault }));
  };
  return [
    {
      triggers: [],
      failureMessage: "could not probe a backup target",
      run: async (signal) => {
        for (const target of targetsIn(member)) await probeIfDue(target, signal);
      },
    },
  ];
};
