import { checkStop } from "#features/cluster/permits/facts.ts";
import { placedServices, serviceOutages } from "#features/cluster/services/redundancy.ts";
import type { NamedMember } from "#node/member/cluster-report.ts";
import {
  installationOwner,
  type Maintained,
  maintainedOf,
  rebootOwner,
  setMaintained,
} from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import { handOverCephDaemons, handOverGateways, untilGatewaysAnswer } from "./hand-over.ts";
import { nooutOf } from "./noout.ts";
import { absentWith } from "./outage-warnings.ts";

export { watchPauses } from "./pause-watch.ts";

const deadlineMs = 60_000;

/** What would be unavailable without this host; empty if the cluster can spare it. Errors from Ceph are passed on. */
export async function outageObstacles(
  cluster: MemberContext,
  member: NamedMember,
  signal: AbortSignal,
): Promise<string[]> {
  const { obstacles } = await checkStop(
    cluster,
    { scope: { kind: "host", peer: member.id } },
    { deadlineMs, signal },
  );
  return [...obstacles.map(({ text }) => text), ...servicesLostWith(cluster, member)];
}

/** The gateways and other services that no other host could take over. Callers join these texts, so they have no full stop. */
export function servicesLostWith(cluster: MemberContext, member: NamedMember): string[] {
  return serviceOutages(placedServices(cluster), absentWith(cluster, member), member.name).map((text) =>
    text.replace(/\.$/, ""),
  );
}

/**
 * Puts a host into maintenance, and resolves when its services answer on other hosts. A service that no other host can
 * take stays. If the operator or another owner has begun a maintenance, it remains theirs. Idempotent. After an error,
 * the host may be in maintenance, so call `endOutage`. For `installationOwner`, nothing moves.
 */
export async function beginOutage(
  cluster: MemberContext,
  member: NamedMember,
  owner: string,
  signal: AbortSignal,
  onWait: (problems: string) => void = () => undefined,
): Promise<void> {
  if (owner === installationOwner) {
    if (maintainedOf(cluster.document, member.handle) === null)
      markMaintained(cluster, member, { noout: false, owner });
    return;
  }
  const call = { deadlineMs, signal };
  const noout = nooutOf(cluster, member, call);
  const wasSet = await noout.isSet();
  const before = maintainedOf(cluster.document, member.handle);
  if (before === null || before.owner === owner || before.owner === rebootOwner) {
    markMaintained(cluster, member, { noout: !wasSet, owner });
    await noout.change("set");
  }
  await handOverGateways(cluster, member, signal);
  await handOverCephDaemons(cluster, member, call);
  // A host that is shutting down may run on a battery, so it does not wait for the clients to reclaim their locks.
  if (owner !== rebootOwner)
    await untilGatewaysAnswer(cluster, member, signal, { awaitsClients: true, onWait });
}

/** Ends the maintenance of a host if `owner` began it. The host may be offline. Idempotent. */
export async function endOutage(
  cluster: MemberContext,
  member: NamedMember,
  owner: string,
  signal: AbortSignal,
): Promise<void> {
  const owned = (): Maintained | null => {
    const record = maintainedOf(cluster.document, member.handle);
    return record?.owner === owner ? record : null;
  };
  if (owned()?.noout) await nooutOf(cluster, member, { deadlineMs, signal }).change("unset");
  if (owned() !== null) storeMaintenance(cluster, member, null);
}

/**
 * Records a maintenance before anything is changed for it.
 * @param noout whether the maintenance sets the flag. A flag that somebody set earlier outlasts the maintenance.
 */
export function markMaintained(
  cluster: WritesDocument & Pick<MemberContext, "deps">,
  member: NamedMember,
  { noout, owner }: Pick<Maintained, "noout" | "owner">,
): void {
  const before = maintainedOf(cluster.document, member.handle);
  storeMaintenance(cluster, member, {
    at: before?.at ?? new Date(cluster.deps.now()).toISOString(),
    noout: before?.noout || noout,
    stopped: before?.stopped ?? [],
    ...(owner !== undefined && { owner }),
  });
}

export function storeMaintenance(
  cluster: WritesDocument,
  { handle }: NamedMember,
  record: Maintained | null,
): void {
  setMaintained(cluster.document, handle, record);
  cluster.wake("maintenance");
}
