import { isMicrocephError } from "#errors/microceph-error.ts";
import { currentIncidents } from "#features/monitoring/incidents/current.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Feature } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { meshStatusOf } from "#node/mesh-status.ts";
import type { NodeContext } from "#node/node-context.ts";
import { whyEndpoints } from "./contract.ts";
import { shownReason } from "./decisions-about.ts";
import { decisionsOf, explain } from "./explain.ts";
import { planOf } from "./plan.ts";

/** Why things are as they are, what comes next, and what was decided. */
export const feature: Feature<typeof whyEndpoints> = {
  endpoints: whyEndpoints,
  handlers: {
    explain: ({ subject }, { cluster, daemon, signal }) =>
      explain(cluster, holderOf(daemon), subject, signal).catch((error: unknown) => {
        // Last: a stranger chooses its own name.
        const isPending = meshStatusOf(daemon).pending.some(({ name }) => name === subject);
        if (!isPending || !isMicrocephError(error, "NOT_FOUND")) throw error;
        return {
          subject,
          reasons: [
            `${subject} is not a member yet and is waiting to be admitted: see \`microceph mesh status\``,
          ],
        };
      }),
    plan: async (_, { cluster, daemon, signal }) => {
      const plan = await planOf(cluster, holderOf(daemon), signal);
      return { ...plan, incidents: currentIncidents(daemon) };
    },
    history: ({ of, limit }, { cluster }) => {
      const entries = decisionsOf(cluster, of).slice(-limit);
      const deciders = decidersSince(cluster, entries[0]?.openedNumber.revision ?? 0);
      return entries.map((entry) => ({
        id: entry.id,
        state: entry.state,
        reason: shownReason(entry),
        openedAt: entry.openedAt,
        closedAt: entry.closedAt,
        holder: deciders.get(entry.id) ?? "",
      }));
    },
  },
};

function holderOf(daemon: NodeContext): PeerId | null {
  return meshStatusOf(daemon).lease.holder as PeerId | null;
}

/** Who decided each entry that was opened at this revision or later, by name. */
function decidersSince(
  cluster: KnowsMembers & Pick<MemberContext, "journal">,
  revision: number,
): Map<string, string> {
  const names = new Map(namedMembers(cluster).map(({ id, name }) => [id, name]));
  const records = cluster.journal.records(revision - 1, Number.MAX_SAFE_INTEGER);
  return new Map(
    records.flatMap(({ event, entry, by }) => (event === "open" ? [[entry, names.get(by) ?? by]] : [])),
  );
}
