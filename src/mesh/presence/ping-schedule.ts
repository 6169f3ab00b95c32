import type { PeerId } from "../../ids/ids.ts";

/** In intervals. A ping is due an eighth early, as ticks are never quite on time. */
const dueAfter = 0.875;
const heartbeatLateAfter = 1.15;
/** Pulses in a row that came in time, after which a link is calm. */
const steadyAfter = 15;
const steadyDueAfter = 60;

interface Contact {
  pingedAt: number;
  heartbeatAt: number;
  punctual: number;
}

/**
 * When to ping a member. A pulse is as good a sign of life, and is one byte where a ping is a request. So a calm
 * link is pinged rarely, to learn the member's incarnation; a new one, and one whose pulse was late, every interval.
 */
export class PingSchedule {
  readonly #intervalMs: number;
  readonly #contacts = new Map<PeerId, Contact>();

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  heartbeat(peer: PeerId, now: number): void {
    const contact = this.#contacts.get(peer);
    if (contact === undefined) return;
    contact.punctual = this.#since(contact.heartbeatAt, now) > heartbeatLateAfter ? 0 : contact.punctual + 1;
    contact.heartbeatAt = now;
  }

  /** A connection came or went: behind the next one there may be another run of the member. */
  connectionChanged(peer: PeerId): void {
    const contact = this.#contacts.get(peer);
    if (contact !== undefined) contact.punctual = 0;
  }

  /** Whether to ping now, which then counts as done. `accused`: the member has something to refute. */
  take(peer: PeerId, now: number, accused: boolean): boolean {
    const contact = this.#contacts.get(peer);
    if (contact === undefined) {
      this.#contacts.set(peer, { pingedAt: now, heartbeatAt: now, punctual: 0 });
      return true;
    }
    const isSteady =
      !accused &&
      contact.punctual >= steadyAfter &&
      this.#since(contact.heartbeatAt, now) <= heartbeatLateAfter;
    if (this.#since(contact.pingedAt, now) <= (isSteady ? steadyDueAfter : dueAfter)) return false;
    contact.pingedAt = now;
    return true;
  }

  keep(isMember: (peer: PeerId) => boolean): void {
    for (const peer of this.#contacts.keys()) if (!isMember(peer)) this.#contacts.delete(peer);
  }

  /** Intervals; a clock that was set back counts like one that went on. */
  #since(then: number, now: number): number {
    return Math.abs(now - then) / this.#intervalMs;
  }
}
