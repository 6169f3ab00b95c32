import { identityOf, type ResourceRecord } from "./records.ts";

/** The minimum interval between two multicasts of a record on a link (RFC 6762 section 6). */
export const repeatMs = 1_000;
/** The shorter minimum interval for an answer to a probe for one of our names. */
const defenceRepeatMs = 250;
/** Answers that are due within this time are sent together with an answer that is due now (RFC 6762 section 6.4). */
const joinMs = 120;
/** How long the queue remembers that a record was sent. */
const rememberMs = 60_000;
/**
 * The maximum number of querying hosts that are tracked for one queued answer. An answer is normally cancelled if all
 * of those hosts report that they already know it. If more hosts than this have asked, the answer is always sent.
 */
const maxQueriers = 64;

interface Waiting {
  readonly record: ResourceRecord;
  due: number;
  /**
   * The hosts that asked for the record. Null if it must be sent regardless, as for announcements and answers to
   * probes.
   */
  queriers: Set<string> | null;
}

/**
 * The records that are waiting to be multicast on one link. Answers and announcements all pass through this queue, so
 * that no record is repeated within a second. A record that was just sent waits until that second has passed.
 */
export class MulticastQueue {
  readonly #waiting = new Map<string, Waiting>();
  readonly #sentAt = new Map<string, number>();

  /** The time at which the next record is due, or Infinity. */
  due(): number {
    let due = Number.POSITIVE_INFINITY;
    for (const one of this.#waiting.values()) due = Math.min(due, one.due);
    return due;
  }

  /**
   * Queues a record to be multicast at the time `at`, or later if the record was sent too recently.
   * @param querier the host that asked for the record; null if the record must be sent whatever other hosts send
   */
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

  /**
   * Notes that one querier no longer needs a queued answer, because a later packet from that querier lists the record
   * as a known answer. The answer is dropped once no querier needs it.
   */
  cancel(identity: string, querier: string): void {
    const one = this.#waiting.get(identity);
    if (one?.queriers?.delete(querier) && one.queriers.size === 0) this.#waiting.delete(identity);
  }

  /** Drops a queued answer that another host has just sent with at least the same TTL (RFC 6762 section 7.4). */
  heard(record: ResourceRecord): void {
    const one = this.#waiting.get(identityOf(record));
    if (one !== undefined && one.queriers !== null && record.ttl >= one.record.ttl) {
      this.#waiting.delete(identityOf(record));
    }
  }

  /** Removes and returns the records that are due, and those that are almost due. They are marked as sent. */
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

  /** Marks records as sent, including those that did not pass through the queue. */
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
