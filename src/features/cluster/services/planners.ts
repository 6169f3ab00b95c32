import type { Planner } from "#control/engine/controller.ts";
import { type DryRunDeps, dryRun, withDryRuns } from "#control/services/dry-run.ts";
import { servicePlanner } from "#control/services/planner.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { LeaderContext, MemberContext } from "#node/member/member-context.ts";
import { methods } from "#node/member/network/member-rpc.ts";
import { clusterState } from "#node/services/placed-report.ts";
import { withDeadline } from "#process/deadline.ts";
import { formatFor } from "#version/formats.ts";

const dryRunTimeoutMs = 5_000;

export function dryRunRequester(member: MemberContext): DryRunDeps["dryRunOn"] {
  return async (host, body, signal) => {
    const deadline = { deadlineMs: dryRunTimeoutMs, signal };
    try {
      if (host !== member.self) return await member.mesh.request(host, methods.dryRun, body, deadline);
      // A deployment queues behind its daemon's other work, and the leader's next term waits for every planner.
      return await withDeadline(deadline, "the dry run", (until) =>
        dryRun(member.deps.cephNode, clusterState(member), body, until),
      );
    } catch (error) {
      member.deps.log.debug(
        { host, error: messageOf(error) },
        "a member did not answer the dry run of a deployment",
      );
      return undefined;
    }
  };
}

/** The leader's planner for each service. */
export function servicePlanners(member: MemberContext, leader: LeaderContext): Record<string, Planner> {
  const dryRunOn = dryRunRequester(member);
  return Object.fromEntries(
    leader.kinds.services.map((kind) => [
      kind.type,
      withDryRuns({ entries: leader.entries, dryRunOn }, (entries) =>
        servicePlanner(kind, { ...leader, entries }, () => formatOf(member) >= formatFor.memberGateways),
      ),
    ]),
  );
}
