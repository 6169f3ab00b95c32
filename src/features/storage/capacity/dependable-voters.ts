import type { CephHealth } from "../../../api/contract/health.ts";
import { majorityOf, type Role } from "../../../ceph/placement/roles.ts";

export interface VoterFacts {
  readonly handle: string;
  readonly alive: boolean;
  readonly isStopped: boolean;
  readonly hasFailedDisk: boolean;
}

/**
 * The voters that can be relied on after a further failure. A voter with a full or failed system disk still votes, but
 * its etcd stops at the first write that the disk does not accept. A failover usually causes that write.
 */
export function dependableVoters(voters: readonly VoterFacts[], checks: CephHealth["checks"]): Role {
  // Ceph's summary reads `mons n1,n2 are very low on available space`.
  const summary = checks.find(({ code }) => code === "MON_DISK_CRIT")?.summary ?? "";
  const full = /^mons? (\S+)/.exec(summary)?.[1]?.split(",") ?? [];
  const dependable = voters.filter(
    ({ handle, alive, isStopped, hasFailedDisk }) =>
      alive && !isStopped && !hasFailedDisk && !full.includes(handle),
  );
  return { hosts: dependable.map(({ handle }) => handle), needed: majorityOf(voters.length) };
}

/** Without a majority of dependable voters, no service can move to another host. */
export function lacksMajority({ hosts, needed }: Role): boolean {
  return hosts.length < needed;
}
