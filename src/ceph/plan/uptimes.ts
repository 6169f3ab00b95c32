/** How long a member or monitor must be online before its earlier outage is forgotten. */
export const steadyMs = 30_000;

interface Uptime {
  present: boolean;
  /** When `present` last changed. */
  turned: number;
  /** When the current outage began, ignoring brief returns; null if there is no outage. */
  absentSince: number | null;
}

/**
 * Tracks how long each member or monitor has been online or offline, on a monotonic clock. A member or monitor that
 * keeps returning only briefly counts as offline for the whole time.
 */
export class Uptimes<Key> {
  readonly #uptimes = new Map<Key, Uptime>();

  /**
   * Records whether a member or monitor is online now. Call this at every change. Repeated calls with the same value
   * are harmless.
   */
  note(key: Key, present: boolean, now: number): void {
    const uptime = this.#uptimes.get(key);
    if (uptime === undefined) {
      this.#uptimes.set(key, { present, turned: now, absentSince: present ? null : now });
      return;
    }
    this.#forget(uptime, now);
    if (uptime.present === present) return;
    uptime.present = present;
    uptime.turned = now;
    if (!present) uptime.absentSince ??= now;
  }

  /** Forgets the outage of a member or monitor that is online again, without waiting until it is steady. */
  excuse(key: Key): void {
    const uptime = this.#uptimes.get(key);
    if (uptime?.present) uptime.absentSince = null;
  }

  /** Forgets all entries except those with these keys. */
  keepOnly(keys: ReadonlySet<Key>): void {
    for (const key of this.#uptimes.keys()) if (!keys.has(key)) this.#uptimes.delete(key);
  }

  /**
   * The duration of the current outage in milliseconds, ignoring brief returns; 0 if there is no outage or the
   * key is unknown.
   */
  absentFor(key: Key, now: number): number {
    const uptime = this.#uptimes.get(key);
    if (uptime === undefined) return 0;
    this.#forget(uptime, now);
    return uptime.absentSince === null ? 0 : now - uptime.absentSince;
  }

  /** For how many milliseconds the member or monitor has been online without interruption. */
  presentFor(key: Key, now: number): number {
    const uptime = this.#uptimes.get(key);
    return uptime?.present ? now - uptime.turned : 0;
  }

  #forget(uptime: Uptime, now: number): void {
    if (uptime.present && uptime.absentSince !== null && now - uptime.turned >= steadyMs)
      uptime.absentSince = null;
  }
}
