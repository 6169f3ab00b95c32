import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { methods } from "#node/member/network/member-rpc.ts";
import { completeHistory, type OtherHistory, readOtherHistory } from "#state/journal/rival-history.ts";
import { epochAheadOfMonitors } from "./halt-record.ts";
import type { JournalFindings, RollbackMember } from "./rollback-plan.ts";

const requestTimeoutMs = 1_500;

export function rollbackMembers(cluster: KnowsMembers & Pick<MemberContext, "deps">): RollbackMember[] {
  const { nodes } = cluster.document.view();
  const voters = cluster.voters();
  const generation = cluster.journal.head()?.generation ?? 1;
  const monitors = new Set(cluster.deps.cephNode.access?.monitors.map(({ name }) => name));
  return namedMembers(cluster).map(({ id, name, handle }) => ({
    name,
    isSelf: id === cluster.self,
    voter: voters.includes(id),
    monitor: monitors.has(handle),
    osdEpoch: epochAheadOfMonitors(cluster, id),
    missesDecisions: nodes[id]?.rollback?.journalGeneration === generation,
  }));
}

export interface JournalSurvey extends JournalFindings {
  /** The records that this node's copy has to take over; null if it has every member's records. */
  readonly history: OtherHistory | null;
}

/** Compares this node's copy of the journal with the copies of all other members. */
export async function surveyJournal(
  cluster: KnowsMembers & Pick<MemberContext, "journal" | "mesh">,
  signal: AbortSignal,
): Promise<JournalSurvey> {
  const { journal, mesh, self } = cluster;
  const unreachable: string[] = [];
  const others = namedMembers(cluster).filter(({ id }) => id !== self);
  const histories = await Promise.all(
    others.map(({ id, name }) =>
      readOtherHistory(journal, (body) =>
        mesh.request(id, methods.journalPull, body, { deadlineMs: requestTimeoutMs, signal }),
      ).catch(() => {
        unreachable.push(name);
        return null;
      }),
    ),
  );
  signal.throwIfAborted();
  const complete = completeHistory(
    journal,
    histories.flatMap((one) => one ?? []),
  );
  const history = complete === "conflict" ? null : complete;
  const dropped = journal
    .entries()
    .flatMap(({ openedNumber, reason }) => (history && openedNumber.revision > history.common ? reason : []));
  return { history, conflict: complete === "conflict", dropped, unreachable: unreachable.sort() };
}

/** The unreachable members that the operator has not declared lost. */
export function undeclared({ unreachable }: JournalFindings, lost: readonly string[]): string[] {
  return unreachable.filter((name) => !lost.includes(name));
}
