import type { CallOptions } from "#ceph/command/commands.ts";
import { failOver, managers, untilManagerIsAvailable } from "#control/services/fail-over.ts";
import { evictAbandonedSessions, evictManager, reconnectGraceMs } from "#control/services/manager-mounts.ts";
import { deployedDaemons } from "#control/services/placed-daemons.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { untilServicesAnswer } from "#features/cluster/services/answers.ts";
import { hasPendingMove, isAtVirtualIp } from "#features/cluster/services/planned-moves.ts";
import type { Handle } from "#ids/ids.ts";
import type { NamedMember } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { pollUntil, waitUntil } from "#process/wait-until.ts";

const moveTimeoutMs = 60_000;
/** A metadata server may have to replay a long journal from hard disks. */
const takeoverTimeoutMs = 300_000;
const intervalMs = 250;

/**
 * Waits until the virtual IP and its gateways have left a member that is in maintenance, and answer on their new hosts.
 * The member and the leader move them when they see the maintenance. Throws NOT_READY.
 */
export async function handOverGateways(
  cluster: MemberContext,
  member: NamedMember,
  signal: AbortSignal,
): Promise<void> {
  const hasMoved = async (): Promise<true | undefined> => !hasPendingMove(cluster, member.id) || undefined;
  await pollUntil(hasMoved, { deadlineMs: moveTimeoutMs, intervalMs, signal });
  await untilGatewaysAnswer(cluster, member, signal);
}

/** Waits until the services at the virtual IP answer on the other members. Throws NOT_READY. */
export function untilGatewaysAnswer(
  cluster: MemberContext,
  member: NamedMember,
  signal: AbortSignal,
  wait: Parameters<typeof untilServicesAnswer>[2] = {},
): Promise<void> {
  const kinds = cluster.deps.cephNode.kinds.services.filter((kind) => isAtVirtualIp(cluster, kind));
  return untilServicesAnswer(cluster, signal, { ...wait, kinds, ignoredHost: member.id });
}

/**
 * Fails the member's active manager and metadata server over, and waits for their successors. Call it after
 * `handOverGateways`: a new metadata server would wait for the sessions of gateways that have stopped but are not
 * evicted yet. Throws DEADLINE_EXCEEDED.
 */
export async function handOverCephDaemons(
  cluster: MemberContext,
  { handle }: NamedMember,
  call: CallOptions & { readonly signal: AbortSignal },
): Promise<void> {
  const ceph = commandsOf(cluster);
  const wait = { deadlineMs: takeoverTimeoutMs, intervalMs, signal: call.signal };
  if (await failOver(ceph, "mgr", handle, call)) await untilManagerIsAvailable(ceph, call, wait);
  await handOverMetadataServer(cluster, handle, call);
}

/**
 * Fails a host's active metadata server over, and waits for its successor. A program that is closing a session at that
 * moment abandons the session, and the successor would wait 45 seconds for it. Such sessions of the cluster's own
 * programs are evicted. Throws DEADLINE_EXCEEDED.
 */
export async function handOverMetadataServer(
  cluster: MemberContext,
  handle: string,
  call: CallOptions & { readonly signal: AbortSignal },
): Promise<void> {
  const ceph = commandsOf(cluster);
  const before = await ceph.mdsStat(call);
  if (!(await failOver(ceph, "mds", handle, call))) return;
  let evictAt: number | undefined;
  // A gateway's sessions get the grace period twice, because the eviction of a live one would break a client's connection.
  let gatewayUsers: readonly string[] = [];
  const isServed = async (): Promise<true | undefined> => {
    const { unserved, waiting } = await ceph.mdsStat(call);
    if (unserved.every((name) => before.unserved.includes(name))) return true;
    if (waiting.length === 0) return undefined;
    evictAt ??= performance.now() + reconnectGraceMs;
    if (performance.now() < evictAt) return undefined;
    const { active } = await managers(ceph, call);
    await Promise.all([
      evictAbandonedSessions(ceph, waiting, active ?? "", call, gatewayUsers),
      active === handle || evictManager(ceph, waiting, { handle: handle as Handle }, call),
    ]).catch((error: unknown) => {
      // The server refuses if it has just changed its state.
      if (!isMicrocephError(error)) throw error;
    });
    evictAt = undefined;
    gatewayUsers = perConnectionUsers(cluster);
    return undefined;
  };
  const wait = { deadlineMs: takeoverTimeoutMs, intervalMs, signal: call.signal };
  await waitUntil("another metadata server to take over", isServed, wait);
}

/** The Ceph users, without `client.`, of the gateways that open and close a session with each connection. */
function perConnectionUsers({ deps, journal }: MemberContext): string[] {
  return deps.cephNode.kinds.services
    .filter(({ cephx }) => cephx?.mountsPerConnection)
    .flatMap((kind) =>
      deployedDaemons(kind, journal.entries()).flatMap(
        ({ body }) => kind.cephx?.entity(body)?.replace(/^client\./, "") ?? [],
      ),
    );
}
