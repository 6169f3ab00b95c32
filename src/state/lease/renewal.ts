/** When the last successful renewal was sent, in milliseconds on the monotonic clock and on the wall clock. */
export interface Renewal {
  readonly sentAt: number;
  readonly wallAt: number;
  readonly ttlMs: number;
}

/**
 * If the wall clock and the monotonic clock diverge by more than this, time has jumped: the machine was suspended or
 * restored from a snapshot, or its clock was set. Slewing by NTP stays far below this limit.
 */
export const clockGapMs = 1000;

/**
 * The milliseconds for which the leader lease is certain not to expire. The TTL is counted from when the last
 * successful renewal was sent, and etcd can only have started counting later.
 */
export function remainingMs(renewal: Renewal, now: number): number {
  return Math.max(0, renewal.sentAt + renewal.ttlMs - now);
}

/**
 * The monotonic time at which half of the lease's TTL has passed. If the lease is not renewed by then, the leader must
 * stop its work.
 */
export function shakyAt(renewal: Renewal): number {
  return renewal.sentAt + renewal.ttlMs / 2;
}

/**
 * Whether half of the TTL has passed without a renewal, or the clocks have diverged. Work under the lease must then
 * stop.
 */
export function isShaky(renewal: Renewal, now: number, wall: number): boolean {
  const gap = wall - renewal.wallAt - (now - renewal.sentAt);
  return now >= shakyAt(renewal) || Math.abs(gap) > clockGapMs;
}
