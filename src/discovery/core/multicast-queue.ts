import { identityOf, type ResourceRecord } from "./records.ts";

/** Milliseconds before a record may be multicast again on a link (RFC 6762 section 6). */
export const repeatMs = 1_000;
/** The same when a probe for our name must be answered in time. */
const defenceRepeatMs = 250;
/** Milliseconds in which answers that wait join one that is due (section 6.4). */
const joinMs = 120;
/** Milliseconds for which the queue remembers what was said. */
const rememberMs = 60_000;
/** Askers kept apart for one answer; above that nobody's known answers cancel it. */
const maxQueriers = 64;

interface Waiting {
  readonly record: ResourceRecord;
  due: number;
  /** Who asked; null if it goes out whatever others say (announcements, defence). */
  queriers: Set<string> | null;
}

/**
 * Records that wait to be multicast on one link. Everything we multicast passes here, so that no record is
 * repeated within a second: a record that was said just now waits for the second to pass.
 */
export class MulticastQueue {
  readonly #waiting = new Map<string, Waiting>();
  readonly #sentAt = new Map<string, number>();

  /** Milliseconds at which `take` has something, or Infinity. */
  due(): number {
    let due = Number.POSITIVE_INFINITY;
    for (const one of this.#waiting.values()) due = Math.min(due, one.due);
    return due;
  }

  /** @param querier of an answer; null for what must be said whoever else says it. */
  add(record: ResourceRecord, at: number, querier: string | null, urgent = false): void {
    const identity = identityOf(record);
    const last = this.#sentAt.get(identity) ?? Number.NEGATIVE_INFINITY;
    const due = Math.max(at, last + (urgent ? defenceRepeatMs : repeatMs));
    const old = this.#waiting.get(identity);
    if (old === undefined) {
      this.#waiting.set(identity, { record, due, queriers: querier === null ? null : new Set([querier]) });
      return;
    }
    old.due = Math.min(old.due, due);
    if (querier === null || (old.queriers !== null && old.queriers.size >= maxQueriers)) old.queriers = null;
    else old.queriers?.add(querier);
  }

  /** The asker knows this record after all (known answers in a further packet of its query). */
  cancel(identity: string, querier: string): void {
    const one = this.#waiting.get(identity);
    if (one?.queriers?.delete(querier) && one.queriers.size === 0) this.#waiting.delete(identity);
  }

  /** Another host has just said the same with no shorter life (RFC 6762 section 7.4). */
  heard(record: ResourceRecord): void {
    const one = this.#waiting.get(identityOf(record));
    if (one !== undefined && one.queriers !== null && record.ttl >= one.record.ttl) {
      this.#waiting.delete(identityOf(record));
    }
  }

  /** What is due now, with what may join it; counted as said. */
  take(now: number): ResourceRecord[] {
    if (this.due() > now) return [];
    const taken: ResourceRecord[] = [];
    for (const [identity, one] of this.#waiting) {
      const mayJoin = one.due <= now + joinMs && !this.sentWithin(identity, now, repeatMs);
      if (one.due > now && !mayJoin) continue;
      this.#waiting.delete(identity);
      taken.push(one.record);
    }
    this.markSent(taken, now);
    return taken;
  }

  /** Count records as said that went out beside the queue. */
  markSent(records: readonly ResourceRecord[], now: number): void {
    for (const record of records) this.#sentAt.set(identityOf(record), now);
    for (const [identity, at] of this.#sentAt) if (at < now - rememberMs) this.#sentAt.delete(identity);
  }

  sentWithin(identity: string, now: number, ms = rememberMs): boolean {
    const at = this.#sentAt.get(identity);
    return at !== undefined && now - at < ms;
  }

  clear(): void {
    this.#waiting.clear();
  }
}
