import type { CephHealth } from "#api/contract/health.ts";
import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { Role } from "#ceph/placement/roles.ts";

export type VoterFacts = Pick<
  MemberStatus,
  "handle" | "voter" | "presence" | "notVoting" | "systemDiskFailed" | "systemDiskFull"
>;
export type VoterFault = "offline" | "notVoting" | "failedDisk" | "fullDisk";

/** Marks the voters that stay online although their system disks have failed or are full. */
export function withDiskFaults<Member extends VoterFacts & { readonly id: string }>(
  members: readonly Member[],
  hasFailedDisk: (id: string) => boolean,
  checks: CephHealth["checks"],
): Member[] {
  // Ceph's summary reads `mons n1,n2 are very low on available space`.
  const summary = checks.find(({ code }) => code === "MON_DISK_CRIT")?.summary ?? "";
  const full = /^mons? (\S+)/.exec(summary)?.[1]?.split(",") ?? [];
  return members.map((member) => ({
    ...member,
    ...(hasFailedDisk(member.id) && { systemDiskFailed: true }),
    ...(member.voter && full.includes(member.handle) && { systemDiskFull: true }),
  }));
}

/**
 * Why a voter cannot be relied on after a further failure; null if it can. A voter with a full or failed system disk
 * still votes, but its etcd stops at the first write that the disk does not accept. A failover usually causes that write.
 */
export function voterFault(voter: VoterFacts): VoterFault | null {
  if (voter.presence !== "alive") return "offline";
  if (voter.notVoting) return "notVoting";
  return diskFault(voter);
}

/** Why the system disk of an online member may refuse the next write of its etcd or its monitor; null if it is sound. */
export function diskFault({ systemDiskFailed, systemDiskFull }: VoterFacts): VoterFault | null {
  if (systemDiskFailed) return "failedDisk";
  return systemDiskFull ? "fullDisk" : null;
}

/** The voters without a fault, and how many voters are a majority. */
export function dependableVoters(members: readonly VoterFacts[]): Role {
  const voters = members.filter(({ voter }) => voter);
  const dependable = voters.filter((voter) => voterFault(voter) === null);
  return { hosts: dependable.map(({ handle }) => handle), needed: Math.floor(voters.length / 2) + 1 };
}

/** Without a majority of dependable voters, no service can move to another host. */
export function lacksMajority({ hosts, needed }: Role): boolean {
  return hosts.length < needed;
}
