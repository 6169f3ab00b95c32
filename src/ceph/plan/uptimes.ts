/** Milliseconds that somebody must have been there before an earlier absence is forgotten. */
export const steadyMs = 30_000;

interface Uptime {
  present: boolean;
  /** When it came or went last. */
  turned: number;
  /** Since when it has not been there steadily; null while it is. */
  awaySince: number | null;
}

/**
 * For how long each has been there or away, by a clock that nobody sets. One that comes back only for a moment,
 * again and again, has been away all the time.
 */
export class Uptimes<Key> {
  readonly #uptimes = new Map<Key, Uptime>();

  /** Told at every change, and as often as one likes. */
  note(key: Key, present: boolean, now: number): void {
    const uptime = this.#uptimes.get(key);
    if (uptime === undefined) {
      this.#uptimes.set(key, { present, turned: now, awaySince: present ? null : now });
      return;
    }
    this.#forget(uptime, now);
    if (uptime.present === present) return;
    uptime.present = present;
    uptime.turned = now;
    if (!present) uptime.awaySince ??= now;
  }

  /** Those that are no longer listed. */
  keepOnly(keys: ReadonlySet<Key>): void {
    for (const key of this.#uptimes.keys()) if (!keys.has(key)) this.#uptimes.delete(key);
  }

  /** Milliseconds for which it has not been there steadily; 0 while it has, and for strangers. */
  awayFor(key: Key, now: number): number {
    const uptime = this.#uptimes.get(key);
    if (uptime === undefined) return 0;
    this.#forget(uptime, now);
    return uptime.awaySince === null ? 0 : now - uptime.awaySince;
  }

  /** Milliseconds for which it has been there without a break. */
  presentFor(key: Key, now: number): number {
    const uptime = this.#uptimes.get(key);
    return uptime?.present ? now - uptime.turned : 0;
  }

  #forget(uptime: Uptime, now: number): void {
    if (uptime.present && uptime.awaySince !== null && now - uptime.turned >= steadyMs)
      uptime.awaySince = null;
  }
}
