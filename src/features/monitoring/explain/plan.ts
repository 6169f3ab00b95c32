import type { PeerId } from "#ids/ids.ts";
import { memberName } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import { permitKind } from "#state/journal/types.ts";
import { type ClusterPlan, clusterPlan } from "./contract.ts";

type LeaderPlan = Omit<ClusterPlan, "incidents">;

const askMs = 8_000;

/** What is being done and planned, as the holder of the lease knows it. Throws PEER_UNREACHABLE. */
export async function planOf(
  cluster: KnowsMembers & CallsMembers & Pick<MemberContext, "journal" | "voter">,
  leader: PeerId | null,
  signal: AbortSignal,
): Promise<LeaderPlan> {
  if (leader === null || leader === cluster.self) return ownPlan(cluster, leader);
  return clusterPlan
    .omit({ incidents: true })
    .parse(await readFrom(cluster, leader, "plan", { deadlineMs: askMs, signal }));
}

function ownPlan(
  cluster: KnowsMembers & Pick<MemberContext, "journal" | "voter">,
  leader: PeerId | null,
): LeaderPlan {
  const { journal, voter } = cluster;
  const troubles = voter.troubles();
  return {
    holder: leader === null ? null : memberName(cluster, leader),
    open: journal.openEntries().map(({ id, kind, handed, reason, agent, openedAt }) => ({
      id,
      kind,
      reason: kind === permitKind ? `${reason} is ${handed ? "held" : "awaited"}` : reason,
      ...{ openedAt, node: agent === null ? null : memberName(cluster, agent) },
      trouble: troubles.get(id) ?? null,
    })),
    planned: [...(leader === null ? [] : voter.reasons())]
      .map(([subject, reasons]) => ({ subject, reasons: [...reasons] }))
      .filter(({ reasons }) => reasons.length > 0),
  };
}
