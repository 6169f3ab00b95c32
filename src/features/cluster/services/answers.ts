import { isFollowing } from "#control/services/follow-virtual-ip.ts";
import { lastDaemonDecisions } from "#control/services/placed-daemons.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { checkOverview, say } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import type { NodeContext } from "#node/node-context.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { awaitedHosts, type IsAwaited } from "#node/services/awaited-hosts.ts";
import { placedOn, specOf, virtualIpHolders } from "#node/services/placed-report.ts";
import { type RestartCause, untilRestarted, type WaitTools } from "#node/services/restart-wait.ts";
import { pollUntil } from "#process/wait-until.ts";
import { serviceEndpoints } from "./contract.ts";
import type { ProbeReply } from "./probes.ts";

const requestTimeoutMs = 20_000;
const delayTimeoutMs = 1_500;
/** A gateway may wait three minutes for its metadata server before it starts. */
const answerTimeoutMs = 240_000;

interface Scope {
  /** Default: all kinds. */
  readonly kinds?: readonly ServiceKind[];
  /** A member whose daemons are not probed. */
  readonly ignoredHost?: PeerId;
  /** If true, a service also fails while it answers but makes its clients wait, as NFS does in its grace period. */
  readonly awaitsClients?: boolean;
}

/**
 * Has the hosts probe their services now, and returns a sentence for each service that fails. A daemon on an offline
 * member counts only if no online member has that service.
 */
export async function unansweredServices(
  cluster: MemberContext,
  signal: AbortSignal,
  { kinds = cluster.deps.cephNode.kinds.services, ignoredHost, awaitsClients = false }: Scope = {},
): Promise<string[]> {
  const problems = kinds.map(async (kind): Promise<string[]> => {
    const spec = specOf(cluster, kind);
    if (spec === null || spec.count + spec.targets.length === 0) return [];
    const placed = placedOn(cluster, kind).filter(([{ alive }, daemon]) => alive && daemon !== undefined);
    if (placed.length === 0) return [`no online member runs the ${kind.title}`];
    const probes = placed.map(async ([host, daemon]) => {
      if (host.id === ignoredHost) return [];
      const { problem, delay } = daemon?.open
        ? failed("is still starting")
        : await probeOn(cluster, host, kind, signal);
      const fault = problem ?? (awaitsClients ? delay : null);
      return fault === null ? [] : [`the ${kind.title} on ${host.name} ${fault}`];
    });
    return (await Promise.all(probes)).flat();
  });
  return (await Promise.all(problems)).flat();
}

const failed = (problem: string | null): ProbeReply => ({ problem, delay: null });

async function probeOn(
  cluster: MemberContext,
  { id }: NamedMember,
  { type }: ServiceKind,
  signal: AbortSignal,
): Promise<ProbeReply> {
  const { services } = cluster.document.view();
  if (isFollowing(cluster.deps.cephNode.kinds, type, services) && !virtualIpHolders(cluster).includes(id))
    return failed("has not followed the virtual IP yet");
  try {
    return await requestProbe(cluster, id, type, { deadlineMs: requestTimeoutMs, signal });
  } catch (error) {
    signal.throwIfAborted();
    return failed(`could not be probed (${messageOf(error)})`);
  }
}

export async function requestProbe(
  cluster: CallsMembers,
  host: PeerId,
  type: string,
  call: { readonly deadlineMs: number; readonly signal: AbortSignal },
): Promise<ProbeReply> {
  const request = requestFor("probeService", { service: type });
  return serviceEndpoints.probeService.reply.parse(await askMember(cluster, host, request, call));
}

/**
 * Why a daemon of this kind makes its clients wait although it answers; null if no host reports a delay.
 * A host whose microcephd does not reply in time is ignored, because the daemon keeps serving when microcephd is down.
 */
export async function clientDelayOf(
  cluster: KnowsMembers & CallsMembers,
  kind: ServiceKind,
  signal: AbortSignal,
): Promise<string | null> {
  const hosts = placedOn(cluster, kind).filter(([{ alive }, daemon]) => alive && daemon !== undefined);
  const call = { deadlineMs: delayTimeoutMs, signal };
  const replies = await Promise.all(
    hosts.map(([{ id }]) => requestProbe(cluster, id, kind.type, call).catch(() => null)),
  );
  const [delay] = replies.flatMap((reply) => reply?.delay ?? []);
  return delay === undefined ? null : `the ${kind.title} ${delay}`;
}

/** The members that have not confirmed a removal of this service that was decided after the revision `after`. */
export async function hostsStillRemoving(
  cluster: KnowsMembers & CallsMembers,
  { type }: Pick<ServiceKind, "type">,
  { after, isAwaited }: { readonly after: number; readonly isAwaited: IsAwaited },
  signal: AbortSignal,
): Promise<string[]> {
  const removed: string[] = lastDaemonDecisions(cluster.journal.entries())
    .filter(
      ({ removes, body, entry }) => removes && body.type === type && entry.openedNumber.revision > after,
    )
    .map(({ body }) => body.handle);
  const hosts = namedMembers(cluster).filter(({ id, handle }) => isAwaited(id) && removed.includes(handle));
  const names = hosts.map(({ id, name }) =>
    requestProbe(cluster, id, type, { deadlineMs: requestTimeoutMs, signal }).then(
      ({ present }) => (present ? [name] : []),
      // Version 0.4.0 does not answer for managers and metadata servers.
      (error) => (isMicrocephError(error, "NOT_FOUND") ? [] : [name]),
    ),
  );
  return (await Promise.all(names)).flat();
}

/** Waits until the online members have stopped the daemons that a request has disabled. Throws DEADLINE_EXCEEDED. */
export async function awaitRemovals(
  { service, off }: RestartCause,
  node: NodeContext,
  tools: WaitTools,
): Promise<void> {
  const cluster = runtimeOf(node);
  if (service === null || (off === undefined && cluster.document.view().services[service] != null)) return;
  const isOnline = awaitedHosts(cluster);
  const isAwaited: IsAwaited = (host) => (off?.includes(host) ?? true) && isOnline(host);
  await untilRestarted(service, tools, async () => {
    // A repeated request also waits for the removal that the first request began.
    const hosts = await hostsStillRemoving(cluster, { type: service }, { after: 0, isAwaited }, tools.signal);
    return hosts.length === 0 ? null : `${service} on ${hosts.join(", ")} to stop`;
  });
}

/** Waits until `unansweredServices` finds nothing. Throws NOT_READY. */
export async function untilServicesAnswer(
  cluster: MemberContext,
  signal: AbortSignal,
  scope: Scope & { readonly onWait?: (problems: string) => void } = {},
): Promise<void> {
  let problems = "";
  const check = async (): Promise<true | undefined> => {
    problems = (await unansweredServices(cluster, signal, scope)).join("; ");
    if (problems !== "") scope.onWait?.(problems);
    return problems === "" || undefined;
  };
  if (await pollUntil(check, { deadlineMs: answerTimeoutMs, intervalMs: 500, signal })) return;
  throw new MicrocephError("NOT_READY", `not every service answers: ${problems}`, {
    hint: say`${checkOverview} to see the cause. When the services answer, {run this command|try} again`,
  });
}
