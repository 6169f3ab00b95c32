import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { hostTaskDirectory } from "#node/installation/package-trial.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";
import { localHost } from "./local-host.ts";
import { neededReboot, readSystemState } from "./system-state.ts";

/** Why, and since when, the node's operating system needs a reboot. */
export const pendingRebootFact: FactKind<{ reason: string; since: string }> = {
  key: "pendingReboot",
  schema: z.object({ reason: z.string().max(300), since: z.iso.datetime({ offset: true }) }),
};

/**
 * A new kernel arrives every few weeks, so the need for a reboot is at first only a notice. It becomes a warning, and
 * therefore one alert, when even a weekly window has not met it.
 */
const overdueMs = 8 * 24 * 3_600_000;

// One condition covers all hosts, because they usually get the same kernel on the same day.
const rebootNeeded = defineCondition<{ names: readonly string[]; reason: string; isOverdue: boolean }>({
  code: "REBOOT_NEEDED",
  severity: ({ isOverdue }) => (isOverdue ? "warning" : "info"),
  problem: ({ names, reason }) =>
    names.length === 1
      ? say`${names.join()} needs a reboot: ${reason}`
      : say`These {hosts|nodes} need a reboot: ${names.join(", ")}. On ${names[0] ?? ""}, ${reason}`,
  advice: say`To reboot one {host|node} at a time, ${run("rebootCluster")}`,
});

export function rebootConditions(cluster: KnowsMembers, now: number): Condition[] {
  const { nodes } = cluster.document.view();
  const hosts = namedMembers(cluster)
    .flatMap(({ id, name }) => {
      const pending = readFact(pendingRebootFact, nodes[id]);
      return pending === undefined ? [] : [{ name, ...pending }];
    })
    .sort((a, b) => a.name.localeCompare(b.name));
  if (hosts[0] === undefined) return [];
  const isOverdue = hosts.some(({ since }) => now - Date.parse(since) > overdueMs);
  return [rebootNeeded.raise({ names: hosts.map(({ name }) => name), reason: hosts[0].reason, isOverdue })];
}

/** Publishes that this host needs a reboot, unless the cluster could not reboot it. */
export function pendingRebootReconciler(member: MemberContext): Reconciler {
  const { canReboot, bootId } = localHost(member.options.settings);
  return {
    triggers: [],
    failureMessage: "could not check whether this host needs a reboot",
    run: async () => {
      const found = canReboot
        ? neededReboot(
            await readSystemState(
              hostTaskDirectory(member.options.settings.stateDir),
              bootId,
              member.deps.now(),
            ),
          )
        : null;
      const pending = found && {
        reason: found.reason.slice(0, 300),
        since: new Date(found.since).toISOString(),
      };
      const published = readFact(pendingRebootFact, member.document.view().nodes[member.self]) ?? null;
      if (!isDeepStrictEqual(pending, published)) member.reconcilers.report(pendingRebootFact, pending);
    },
  };
}
