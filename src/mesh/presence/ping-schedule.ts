import type { PeerId } from "../../ids/ids.ts";

/**
 * The next two times are multiples of the ping interval. `dueAfter` is the time after which the next ping is due. It is
 * slightly less than one interval, because timer ticks are not exact. A heartbeat counts as late if it comes more than
 * `heartbeatLateAfter` after the previous heartbeat.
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
 * Schedules the pings to each member. A link's heartbeats also show that the member is alive, and a heartbeat costs
 * only one byte. A member whose heartbeats arrive on time is therefore pinged rarely, only to learn its incarnation. A
 * member with a new link or a late heartbeat is pinged at every interval.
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

  /**
   * Call when a connection to the peer opens or closes. The peer is then pinged at every interval again, because its
   * daemon may have restarted with a new incarnation.
   */
  connectionChanged(peer: PeerId): void {
    const contact = this.#contacts.get(peer);
    if (contact !== undefined) contact.punctual = 0;
  }

  /**
   * Returns whether a ping to the peer is due, and if so records the ping as sent. `accused` means that the peer is
   * rumoured to be down. Such a peer is pinged at every interval, so that it learns of the rumour and can refute it.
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

  /**
   * The time between `then` and `now`, in ping intervals. The absolute value is used, so that setting the clock back
   * does not suspend the pings.
   */
  #since(then: number, now: number): number {
    return Math.abs(now - then) / this.#intervalMs;
  }
}
