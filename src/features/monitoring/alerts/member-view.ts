import type { MemberStatus, MeshStatus } from "#api/contract/mesh-status.ts";
import type { ShutdownRecord } from "#features/cluster/shutdown/records.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import type { MemberRef } from "#health/condition.ts";
import type { PeerId } from "#ids/ids.ts";
import { type Maintained, shutdownOwner } from "#node/member/maintained.ts";

/** Senders exchange ledgers with each other, so their number is limited in a large cluster. */
const maxSenders = 9;
/** After a power cut, hosts need different times to start. */
const startupMs = 60_000;
/** After a planned shutdown, somebody switches the hosts on one by one. */
const startupAfterShutdownMs = 600_000;
/** The services of a host move within this time after the start of its maintenance, and start within it after a boot. */
const settlingMs = 300_000;

/** The members that watch for incidents and deliver alerts: the voters, and then others in the order of their handles. */
export function sendersAmong<Member extends { readonly id: PeerId; readonly handle: string }>(
  members: readonly Member[],
  voters: readonly PeerId[],
): Member[] {
  const rank = ({ id }: Member): number => Number(!voters.includes(id));
  return members.toSorted((a, b) => rank(a) - rank(b) || (a.handle < b.handle ? -1 : 1)).slice(0, maxSenders);
}

export function hiddenNodes({ members }: Pick<MeshStatus, "members">): MemberRef[] {
  const isHidden = ({ presence, maintenance }: MemberStatus): boolean =>
    presence !== "alive" || maintenance === true;
  return members.filter(isHidden).map(({ id, name }) => ({ id, name }));
}

/**
 * Whether a maintenance stops and starts daemons now, as a rolling restart does. A reboot or an update does so
 * throughout. An operator's maintenance can last for days, so only its beginning counts.
 */
export function restartsDaemons(record: Maintained | null, now: number): boolean {
  if (record === null || record.owner === shutdownOwner) return false;
  return record.owner !== undefined || Math.abs(now - Date.parse(record.at)) < settlingMs;
}

const diskFaultCodes = new Set(["DISK_HUNG", "DISK_FAILED", "SYSTEM_DISK_FAILED"]);

/** True for damaged data and for a faulty disk, which waiting for the end of a start does not cure. */
export function isDamage({ code, data }: Pick<Incident, "code" | "data">): boolean {
  return data?.state === "damaged" || diskFaultCodes.has(code);
}

export interface OwnSituation {
  readonly handle: string;
  readonly uptimeMs: number;
  readonly hasQuorum: boolean;
  readonly isInMaintenance: boolean;
  readonly reachesOthers: boolean;
  readonly seesDamage: boolean;
  readonly shutdown: ReadonlyMap<string, ShutdownRecord>;
}

/** True if what this member sees follows from a planned operation, or from its own start. */
export function isExpectedOutage(own: OwnSituation): boolean {
  const record = own.shutdown.get(own.handle);
  if (record?.returned === false) return true;
  if (own.shutdown.size > 0 && own.uptimeMs < startupAfterShutdownMs && !own.seesDamage) return true;
  // A member that the operator put into maintenance, and that reaches nobody, has most likely been unplugged on purpose.
  if (own.isInMaintenance && !record?.maintenance && !own.reachesOthers) return true;
  // While such a member starts, the others have the better view.
  if (own.isInMaintenance && !record?.maintenance && own.uptimeMs < settlingMs && !own.seesDamage)
    return true;
  return !own.hasQuorum && own.uptimeMs < startupMs;
}
