import type { PeerId } from "#ids/ids.ts";
import type { PresenceCore } from "./presence-core.ts";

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
/** A slow link counts as steady until its heartbeat is this many intervals overdue. */
const slowOverdueAfter = 0.5;
/** All unsteady links together get this many pings per interval, so that lateness cannot cause ever more work. */
const maxExtraPings = 2;

interface Contact {
  pingedAt: number;
  heartbeatAt: number;
  punctual: number;
  /** The number of intervals that the last heartbeat announced until the next one. */
  intervals: number;
}

/**
 * Schedules the pings to each member. A link's heartbeats also show that the member is alive, and a heartbeat costs
 * only one byte. A member whose heartbeats arrive on time is therefore pinged rarely, only to learn its incarnation. A
 * member with a new link or a late heartbeat gets extra pings, at most one per interval.
 */
export class PingSchedule {
  readonly #intervalMs: number;
  readonly #contacts = new Map<PeerId, Contact>();

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  heartbeat(peer: PeerId, now: number, intervals = 1): void {
    const contact = this.#contacts.get(peer);
    if (contact === undefined) return;
    const isLate = this.#since(contact.heartbeatAt, now) > contact.intervals - 1 + heartbeatLateAfter;
    contact.punctual = isLate ? 0 : contact.punctual + 1;
    contact.intervals = intervals;
    contact.heartbeatAt = now;
  }

  /**
   * Call when a connection to the peer opens or closes. The next ping to the peer is then due at once, because its
   * daemon may have restarted with a new incarnation.
   */
  connectionChanged(peer: PeerId): void {
    this.#contacts.delete(peer);
  }

  /**
   * Returns the monitored peers, among the connected ones, to which a ping is due, and records these pings as sent. A
   * peer that is rumoured to be down is pinged at every interval, so that it learns of the rumour and can refute it. So
   * is a peer on a slow link that another member misses. A node that is itself late sends no other extra pings, because
   * every heartbeat looks late to it.
   */
  take(
    connected: readonly PeerId[],
    now: number,
    core: Pick<PresenceCore, "isWatched" | "accusation" | "isInDoubt" | "isLate">,
  ): PeerId[] {
    const peers = connected.filter((peer) => core.isWatched(peer));
    const unsteady = new Set(core.isLate ? [] : peers.filter((peer) => !this.#isSteady(peer, now)));
    const extraDueAfter = dueAfter + Math.ceil(unsteady.size / maxExtraPings) - 1;
    return peers.filter((peer) => {
      const contact = this.#contacts.get(peer);
      const routine = unsteady.has(peer) ? extraDueAfter : steadyDueAfter * (contact?.intervals ?? 1);
      const after = core.accusation(peer) === undefined && !core.isInDoubt(peer) ? routine : dueAfter;
      if (contact !== undefined && this.#since(contact.pingedAt, now) <= after) return false;
      this.#contacts.set(peer, { heartbeatAt: now, punctual: 0, intervals: 1, ...contact, pingedAt: now });
      return true;
    });
  }

  keep(isMember: (peer: PeerId) => boolean): void {
    for (const peer of this.#contacts.keys()) if (!isMember(peer)) this.#contacts.delete(peer);
  }

  #isSteady(peer: PeerId, now: number): boolean {
    const { punctual = 0, heartbeatAt = now, intervals = 1 } = this.#contacts.get(peer) ?? {};
    if (intervals > 1) return this.#since(heartbeatAt, now) <= intervals + slowOverdueAfter;
    return punctual >= steadyAfter && this.#since(heartbeatAt, now) <= heartbeatLateAfter;
  }

  /**
   * The time between `then` and `now`, in ping intervals. The absolute value is used, so that setting the clock back
   * does not suspend the pings.
   */
  #since(then: number, now: number): number {
    return Math.abs(now - then) / this.#intervalMs;
  }
}
