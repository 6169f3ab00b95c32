import { followingKinds, isFollowing } from "#control/services/follow-virtual-ip.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import type { PeerId } from "#ids/ids.ts";
import { isHandingOver, isMaintained, maintainedOf, rebootOwner } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import {
  placedOn,
  specOf,
  virtualIpCandidates,
  virtualIpHolders,
  virtualIpOf,
} from "#node/services/placed-report.ts";
import { pollUntil } from "#process/wait-until.ts";
import { requestPreparation } from "./move-preparation.ts";

/** How long a host waits for a successor to take the address, before it competes for the address again. */
const successorTimeoutMs = 8_000;
/** How long the stopped gateways wait for the decisions that remove them. */
const removalTimeoutMs = 60_000;
/** Each attempt interrupts the clients, so one that has failed is not repeated soon. */
const retryIntervalMs = 600_000;

/** Whether a service provides the virtual IP, follows it, or is forwarded to from it. */
export function isAtVirtualIp(cluster: KnowsMembers & KnowsServices, kind: ServiceKind): boolean {
  return (
    kind.virtualIp !== undefined ||
    virtualIpOf(cluster)?.services.includes(kind.type) === true ||
    isFollowing(cluster.deps.cephNode.kinds, kind.type, cluster.document.view().services)
  );
}

/** Whether another member could take the virtual IP and its gateways from `host`. The gateways move only with a leader. */
function hasSuccessor(cluster: MemberContext, host: PeerId): boolean {
  const { ok, holder } = cluster.quorum.report();
  return (
    ok &&
    holder !== null &&
    virtualIpCandidates(cluster).some(({ id, handle }) => id !== host && !isMaintained(cluster, handle))
  );
}

/** Whether a host in maintenance still has the virtual IP, or a gateway behind it, that another member is going to take. */
export function hasPendingMove(cluster: MemberContext, host: PeerId): boolean {
  if (virtualIpOf(cluster) === null) return false;
  if (virtualIpHolders(cluster).includes(host) && hasSuccessor(cluster, host)) return true;
  const { kinds } = cluster.deps.cephNode;
  const { services } = cluster.document.view();
  return kinds.services.some((kind) => {
    const placed = placedOn(cluster, kind);
    if (!placed.some(([{ id, alive }, daemon]) => id === host && alive && daemon !== undefined)) return false;
    if (isFollowing(kinds, kind.type, services)) return hasSuccessor(cluster, host);
    if (!virtualIpOf(cluster)?.services.includes(kind.type) || specOf(cluster, kind)?.targets.includes(host))
      return false;
    // Of several equal gateways, one that serves elsewhere is enough. A gateway with clients of its own must move.
    const others = placed.filter(([{ alive, handle }]) => alive && !isMaintained(cluster, handle));
    const isCovered = !kind.cephx?.mountsCephFs && others.some(([, daemon]) => daemon?.open === false);
    return !isCovered && others.some(([, daemon]) => daemon === undefined || daemon.open);
  });
}

/**
 * Passes the virtual IP to another member, if this member holds it and a successor is ready. The gateways that follow
 * the address stop first, because they cannot close their connections without the address, and a client that awaits a
 * reply would wait for its own timeout. If the address comes back, they start again.
 * @returns whether the move was attempted, which interrupts the clients
 */
export async function passVirtualIp(member: MemberContext, signal: AbortSignal): Promise<boolean> {
  const { self, document, deps } = member;
  const holders = (): PeerId[] => virtualIpHolders(member);
  const canPass = (): boolean => holders().includes(self) && hasSuccessor(member, self);
  if (!canPass()) return false;
  const { kinds, daemons } = deps.cephNode;
  const followers = followingKinds(kinds, document.view().services).map((kind) => daemons.of(kind));
  // A host that is shutting down may run on a battery.
  if (maintainedOf(document, member.handle)?.owner !== rebootOwner)
    await Promise.all(followers.map((gateway) => gateway.awaitWriters?.(signal)));
  await requestPreparation(member, signal);
  if (!canPass()) return false;
  const gateways = followers.filter(({ isHere }) => isHere);
  const until = async (deadlineMs: number, isMet: () => boolean): Promise<boolean> =>
    (await pollUntil(async () => isMet() || undefined, { deadlineMs, intervalMs: 100, signal })) ?? false;
  // The facts of a member that has just returned may still claim the address.
  const isTaken = (): boolean => holders().length > 0 && !holders().includes(self);
  deps.log.info("passing the virtual IP to another member");
  try {
    await Promise.all(gateways.map((gateway) => gateway.disconnect?.()));
    for (const kind of kinds.services)
      await daemons.of(kind).withoutVirtualIp?.(() => until(successorTimeoutMs, isTaken));
    await until(removalTimeoutMs, () => !isTaken() || gateways.every(({ isHere }) => !isHere));
  } finally {
    await Promise.all(gateways.filter(({ isHere }) => isHere).map((gateway) => gateway.start(signal)));
  }
  return true;
}

/** Passes the virtual IP on while this member is in maintenance. */
export const leaveVirtualIp: ReconcilerFactory = (member) => {
  let retryAt = Number.NEGATIVE_INFINITY;
  return [
    {
      triggers: ["document"],
      failureMessage: "could not pass the virtual IP to another member",
      run: async (signal) => {
        const isDue =
          isHandingOver(member, member.handle) &&
          virtualIpHolders(member).includes(member.self) &&
          hasSuccessor(member, member.self);
        if (!isHandingOver(member, member.handle)) retryAt = Number.NEGATIVE_INFINITY;
        if (!isDue || member.deps.steadyNow() < retryAt) return;
        retryAt = member.deps.steadyNow() + retryIntervalMs;
        if (!(await passVirtualIp(member, signal))) retryAt = Number.NEGATIVE_INFINITY;
      },
    },
  ];
};
