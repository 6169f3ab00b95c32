import type { PeerId } from "../../ids/ids.ts";

/**
 * These times are in ping intervals. A ping is due an eighth of an interval early, because timer ticks are not exact.
 */
const dueAfter = 0.875;
const heartbeatLateAfter = 1.15;
/** A link counts as steady after this many consecutive punctual heartbeats. */
const steadyAfter = 15;
const steadyDueAfter = 60;

interface Contact {
  pingedAt: number;
  heartbeatAt: number;
  punctual: number;
}

/**
 * Schedules the pings to each member. A heartbeat is an equally good sign of life, and costs one byte instead of a
 * request. A steady link is therefore pinged rarely, only to learn the member's incarnation. A new link, or one with a
 * late heartbeat, is pinged every interval.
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

  /** Call when a connection opens or closes. The next connection may lead to a restarted daemon. */
  connectionChanged(peer: PeerId): void {
    const contact = this.#contacts.get(peer);
    if (contact !== undefined) contact.punctual = 0;
  }

  /**
   * Returns whether a ping is due, and if so records it as sent. `accused` means that the member has a rumour to
   * refute.
   */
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

  /** The elapsed time in ping intervals. A clock that was set back counts as if it had advanced by the same amount. */
  #since(then: number, now: number): number {
    return Math.abs(now - then) / this.#intervalMs;
  }
}
