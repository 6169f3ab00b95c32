import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, say } from "#health/text.ts";
import { isActiveMember } from "#mesh/duplicates/duplicate-key.ts";
import type { DuplicateGuard } from "./duplicate-guard.ts";
import type { Duplicate } from "./duplicate-search.ts";

const reset = mayRun("resetNode", { keepDisks: true });

const blocked = defineCondition<{ name: string; address: string }>({
  code: "NODE_BLOCKED",
  severity: "error",
  isLocal: true,
  problem: ({ name, address }) =>
    say`this machine is a duplicate of the member ${name} at ${address}, so it starts no Ceph daemon`,
  advice: say`To make this machine a new node, ${reset} here. To let this machine replace the other machine, power the other machine off for good and ${mayRun("unblockNode")} here`,
});

const bothRunning = defineCondition<{ address: string; laterBoot: string | null }>({
  code: "DUPLICATE_RUNNING",
  severity: "error",
  isLocal: true,
  healthCheck: "two machines are running as the same member",
  problem: ({ address }) =>
    say`this machine and the machine at ${address} are both running as the same member, which endangers that member's data`,
  advice: ({ laterBoot }) =>
    say`Power off the clone now${laterBoot === null ? "" : ` (${laterBoot} booted later)`}, or ${reset} on the clone`,
});

const otherBlocked = defineCondition<Duplicate>({
  code: "DUPLICATE_BLOCKED",
  severity: "warning",
  isLocal: true,
  problem: ({ address }) =>
    say`the machine at ${address} is a duplicate of this member, so that machine does not start any Ceph daemon`,
  advice: say`Power it off, or ${reset} on that machine to make it a new node`,
});

export function duplicateConditions(guard: DuplicateGuard): Condition[] {
  const blockage = guard.stage === "blocked" ? blockageOf(guard) : null;
  if (blockage !== null) return [blockage];
  const running = runningDuplicate(guard);
  if (running !== undefined) return [runningCondition(guard, running)];
  return guard.duplicates.filter(({ stage }) => stage === "blocked").map(otherBlocked.raise);
}

function blockageOf({ blockedBy, duplicates }: DuplicateGuard): Condition | null {
  if (blockedBy === null) return null;
  const { address } = duplicates.find(isActiveMember) ?? blockedBy;
  return blocked.raise({ name: blockedBy.name, address });
}

/** A message that explains why the check for duplicates keeps this machine from starting Ceph; null if it does not. */
export function startupObstacle(guard: DuplicateGuard): string | null {
  if (guard.stage === "running") return null;
  const blockage = blockageOf(guard);
  if (blockage !== null) return blockage.text;
  if (guard.hasNetwork)
    return "this node is checking that no other machine has its identity before it starts Ceph";
  return "this node is waiting for a network address, to check that no other machine has its identity before it starts Ceph. To skip the check, run `microceph cluster unblock`";
}

/** Another machine that runs as the same member as this one, if there is one. */
export function runningDuplicate(guard: DuplicateGuard): Duplicate | undefined {
  if (guard.stage !== "running" || !isActiveMember(guard.own)) return undefined;
  return guard.duplicates.find((other) => isActiveMember(other) && other.stage === "running");
}

/** Whether another machine runs as the same member, in which case the cluster does not depend on this machine. */
export function isDuplicate(guard: DuplicateGuard): boolean {
  return guard.stage === "blocked" || runningDuplicate(guard)?.answers === true;
}

export function runningDuplicateText(guard: DuplicateGuard, other: Duplicate): string {
  return runningCondition(guard, other).text;
}

function runningCondition(guard: DuplicateGuard, other: Duplicate): Condition {
  const { lastStart } = guard.own;
  const later = lastStart > other.lastStart ? "this machine" : `the machine at ${other.address}`;
  return bothRunning.raise({
    address: other.address,
    laterBoot: lastStart === other.lastStart ? null : later,
  });
}
