import { statfs } from "node:fs/promises";
import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { type Condition, type ConditionKind, defineCondition, type MemberRef } from "#health/condition.ts";
import { say } from "#health/text.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";

/** With less space than this, a daemon that exits may be unable to log why. */
const leastFreeBytes = 16 * 2 ** 20;

export const systemDiskFull: ConditionKind<MemberRef> = defineCondition<MemberRef>({
  code: "SYSTEM_DISK_FULL",
  severity: "error",
  healthCheck: "the system disk of a member is full",
  causes: ["DOCUMENT_DIFFERS"],
  subject: (member) => ({ member }),
  problem: ({ name }) =>
    say`the system disk of ${name} is full, which can stop the {daemons|services} on that {host|node}`,
  advice: ({ name }) => say`free up space on ${name}, in the file system of the state directory`,
});

/**
 * Reports whether the file system of the state directory is full. Ceph's own check ends when the monitor exits, and
 * does not cover a host without a monitor.
 */
export const watchFreeSpace: ReconcilerFactory = (member) => [
  {
    triggers: [],
    failureMessage: "could not read the free space of the system disk",
    level: "debug",
    run: async () => {
      const { blocks, bavail, bsize } = await statfs(member.options.settings.stateDir);
      // Some virtual file systems report no size at all.
      member.reportFullDisk(blocks > 0 && bavail * bsize < leastFreeBytes);
    },
  },
];

/** The last report of a member that is offline may no longer be true. */
export function fullDiskConditions(
  members: readonly MemberStatus[],
  fullDisks: ReadonlySet<string> | undefined,
): Condition[] {
  return members.flatMap(({ id, name, presence }) =>
    presence === "alive" && fullDisks?.has(id) ? systemDiskFull.raise({ id, name }) : [],
  );
}
