import { renumberingOf } from "#control/monitors/renumber.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { unansweredServices } from "#features/cluster/services/answers.ts";
import type { MemberWork } from "#node/define-job.ts";
import { askMembers } from "#node/member/ask-members.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { readFrom } from "#node/member-job.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { specOf } from "#node/services/placed-report.ts";
import { pollUntil } from "#process/wait-until.ts";
import { networkEndpoints } from "./contract.ts";

const requestTimeoutMs = 5_000;
const restartTimeoutMs = 300_000;

/**
 * Waits until the online members have restarted their daemons after a move of the monitors, and the services answer.
 * Throws DEADLINE_EXCEEDED.
 * @returns the problems of the services that cannot answer until the owner chooses a new virtual IP
 */
export async function untilMoved(work: MemberWork): Promise<string[]> {
  const { cluster, signal } = work;
  let problems: string[] = [];
  const check = async (): Promise<true | undefined> => {
    problems = await restartingMembers(work);
    const stranded = strandedServices(work);
    const kinds = cluster.deps.cephNode.kinds.services.filter((kind) => !stranded.includes(kind));
    if (problems.length === 0) problems = await unansweredServices(cluster, signal, { kinds });
    if (problems.length === 0) return true;
    work.report(60, `waiting, because ${problems.join("; ")}`);
    return undefined;
  };
  if (!(await pollUntil(check, { deadlineMs: restartTimeoutMs, intervalMs: 500, signal }))) {
    throw new MicrocephError("DEADLINE_EXCEEDED", `the monitors have moved, but ${problems.join("; ")}`, {
      hint: "Do not repeat the command. To see the cause, run `microceph status`. Clients outside the cluster need the new monitor addresses: run `microceph connect` again for each client.",
    });
  }
  problems = await unansweredServices(cluster, signal, { kinds: strandedServices(work) });
  // The gateways restart once more if their certificate must list the new addresses.
  const after = renumberingOf(cluster.journal.entries())?.number.revision ?? 0;
  if (problems.length === 0) await work.daemon.awaitRestarts({ service: null, after }, work);
  return problems;
}

/** The services that depend on a virtual IP in a subnet where no member has an address any more. */
function strandedServices({ cluster }: MemberWork): ServiceKind[] {
  const addresses = namedMembers(cluster).flatMap(({ id }) => cluster.addressesOf(id));
  const enabled = cluster.deps.cephNode.kinds.services.flatMap((kind) => {
    const spec = specOf(cluster, kind);
    if (spec === null) return [];
    return { kind, network: kind.requiredNetwork?.(spec), follows: kind.followsVirtualIp?.(spec) };
  });
  const isGone = enabled.some(({ network }) => network && addressIn(addresses, network) === null);
  return enabled.flatMap(({ kind, network, follows }) => (isGone && (network || follows) ? kind : []));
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
