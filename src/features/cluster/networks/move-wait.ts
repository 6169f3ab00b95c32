import { renumberingOf } from "../../../control/monitors/renumber.ts";
import type { MemberWork } from "../../../node/define-job.ts";
import { askMembers } from "../../../node/member/ask-members.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import { readFrom } from "../../../node/member-job.ts";
import { pollUntil } from "../../../process/wait-until.ts";
import { unansweredServices } from "../services/answers.ts";
import { networkEndpoints } from "./contract.ts";

const requestTimeoutMs = 5_000;
const restartTimeoutMs = 120_000;

/**
 * Waits until the online members have restarted their daemons after a move of the monitors, and the services answer.
 * A service that stays down does not fail the move, because a virtual IP in the former subnet never answers again.
 * @returns the problems that remain
 */
export async function untilMoved(work: MemberWork): Promise<string[]> {
  const { cluster, signal } = work;
  let problems: string[] = [];
  const check = async (): Promise<true | undefined> => {
    problems = await restartingMembers(work);
    if (problems.length === 0) problems = await unansweredServices(cluster, signal);
    if (problems.length === 0) return true;
    work.report(60, `waiting, because ${problems.join("; ")}`);
    return undefined;
  };
  await pollUntil(check, { deadlineMs: restartTimeoutMs, intervalMs: 500, signal });
  // The gateways restart once more if their certificate must list the new addresses.
  const after = renumberingOf(cluster.journal.entries())?.number.revision ?? 0;
  if (problems.length === 0) await work.daemon.awaitRestarts({ service: null, after }, work);
  return problems;
}

async function restartingMembers({ cluster, signal }: MemberWork): Promise<string[]> {
  const call = { deadlineMs: requestTimeoutMs, signal };
  const { answered, silent } = await askMembers(
    namedMembers(cluster).filter(({ alive }) => alive),
    async ({ id }) => networkEndpoints.networks.reply.parse(await readFrom(cluster, id, "networks", call)),
    signal,
  );
  const move = renumberingOf(cluster.journal.entries())?.entry;
  return [
    ...answered
      .filter(({ answer: { appliedMove } }) => appliedMove !== undefined && appliedMove !== move)
      .map(({ member }) => `${member.name} is still restarting its daemons`),
    ...silent.map(({ member, reason }) => `${member.name} does not answer (${reason})`),
  ];
}
