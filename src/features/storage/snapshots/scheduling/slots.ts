import { isMicrocephError } from "#errors/microceph-error.ts";
import type { SnapshotStore } from "../store.ts";
import { isInFuture } from "./periods.ts";
import {
  expiredSnapshots,
  intervalOf,
  intervals,
  type Keep,
  scheduledName,
  scheduledTime,
} from "./retention.ts";
import type { SlowerInterval } from "./stored-outage.ts";

/** A policy as the leader runs it. */
export interface Schedule {
  readonly keep: Keep;
  readonly notBefore: number;
  /** True for CephFS, where Ceph takes the snapshots, and the leader only makes up for a slot that Ceph has missed. */
  readonly isRunByCeph: boolean;
  /** Replaces the policy's own interval during an outage. */
  readonly slowedTo?: SlowerInterval | null;
}

function intervalMsOf({ keep, slowedTo }: Schedule): number {
  return intervals[slowedTo ?? intervalOf(keep)].ms;
}

/** The time that Ceph has for a slot before the leader steps in. */
const cephGraceMs = 40_000;

/** The start of the newest slot that must have a snapshot by now. */
export function dueSlot(schedule: Schedule, now: number): number {
  const ms = intervalMsOf(schedule);
  return Math.floor((now - (schedule.isRunByCeph ? cephGraceMs : 0)) / ms) * ms;
}

/**
 * The name of the snapshot to take now; null if none is due. An image's snapshot is named after its slot, and RBD
 * refuses a second snapshot of one name. So even two leaders at once take only one.
 */
export function dueSnapshot(schedule: Schedule, names: readonly string[], now: number): string | null {
  const slot = dueSlot(schedule, now);
  // A predecessor's clock may have been ahead, but a snapshot from the far future must not stop the schedule.
  const horizon = now + intervals[intervalOf(schedule.keep)].ms;
  const isTaken = names
    .map(scheduledTime)
    .some((time) => time !== undefined && time >= slot && time < horizon);
  const isSkipped = slot < schedule.notBefore && !isInFuture(schedule.notBefore, now);
  if (isTaken || isSkipped) return null;
  return scheduledName(schedule.isRunByCeph ? now : slot);
}

/**
 * Takes the snapshot that is due, and removes those that have expired. `mayPrune` is asked before each removal, because
 * the policy may change, or a restore may begin, while earlier snapshots are removed.
 */
export async function runSlot(
  store: Pick<SnapshotStore, "names" | "create" | "remove">,
  schedule: Schedule,
  {
    now,
    mayPrune,
    readHeld,
    signal,
  }: {
    readonly now: number;
    readonly mayPrune: () => boolean;
    /** The snapshots that must not expire. It is called after the new snapshot was taken. */
    readonly readHeld?: () => Promise<readonly string[]>;
    readonly signal: AbortSignal;
  },
): Promise<void> {
  const names = await store.names(signal);
  const due = dueSnapshot(schedule, names, now);
  if (due === null && schedule.isRunByCeph) return;
  const prune = async (existing: readonly string[]): Promise<void> => {
    // Snapshots from the future would otherwise displace every new one.
    const past = existing.filter((name) => (scheduledTime(name) ?? 0) <= now);
    const held = (await readHeld?.()) ?? [];
    for (const name of expiredSnapshots(past, schedule.keep)) {
      if (held.includes(name)) continue;
      if (!mayPrune()) return;
      await store.remove(name, signal).catch((error: unknown) => {
        // The operator has protected this snapshot, for example to clone it.
        if (!isMicrocephError(error, "SNAPSHOT_IN_USE")) throw error;
      });
    }
  };
  if (due === null) return prune(names);
  await store.create(due, signal).catch(async (error: unknown) => {
    if (!isMicrocephError(error, "SNAPSHOT_LIMIT")) throw error;
    await prune(names);
    await store.create(due, signal);
  });
  await prune([...names, due]);
}
