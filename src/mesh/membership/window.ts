/** The join window: the period in which a fresh node can be claimed. */
export interface ClaimWindow {
  readonly open: boolean;
  /** When the window closes, in epoch milliseconds. Null while it is closed. */
  readonly until: number | null;
}

const hourMs = 3_600_000;

/**
 * Computes the join window. The window is open for `facts.hours` hours after boot, and for the same time after each
 * `mesh join`. If `facts.shut` is true, a boot does not open the window.
 */
export function claimWindow(facts: {
  readonly now: number;
  readonly bootedAt: number;
  /** The time of the last `mesh join` since the daemon started, or null. */
  readonly openedAt: number | null;
  readonly hours: number;
  readonly shut: boolean;
}): ClaimWindow {
  const starts = facts.shut ? [] : [facts.bootedAt];
  if (facts.openedAt !== null) starts.push(facts.openedAt);
  if (starts.length === 0) return { open: false, until: null };
  const until = Math.max(...starts) + facts.hours * hourMs;
  return facts.now < until ? { open: true, until } : { open: false, until: null };
}
