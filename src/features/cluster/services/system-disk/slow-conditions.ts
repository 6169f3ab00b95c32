import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { say } from "#health/text.ts";

const systemDiskSlow = defineCondition<{ member: MemberRef; flushMs: number }>({
  code: "SYSTEM_DISK_SLOW",
  severity: "warning",
  // An upgrade of the host's packages can keep a sound disk busy for minutes.
  delayMs: 300_000,
  healthCheck: "a system disk is slow",
  subject: ({ member }) => ({ member }),
  problem: ({ member, flushMs }) =>
    say`the system disk of ${member.name} is slow, and takes about ${(flushMs / 1000).toFixed(1)} seconds to {flush|save} a small write`,
  advice: ({ member }) =>
    say`Nothing is lost, but if another {host|node} fails, the {failover|interruption} could take minutes. Find out what loads the system disk of ${member.name}. If nothing does, replace that disk.`,
});

/** Only the voters and the monitors wait for their system disks during a failover. */
export function slowDiskConditions(members: readonly MemberStatus[]): Condition[] {
  return members.flatMap(({ id, name, voter, services, slowSystemDisk: slow }) =>
    slow !== undefined && (voter || services.includes("mon"))
      ? systemDiskSlow.raiseAfter(1000 * slow.seconds, { member: { id, name }, flushMs: slow.flushMs })
      : [],
  );
}
