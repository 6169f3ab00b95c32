import type { Logger } from "pino";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { sleepUnreferenced } from "#process/wait-until.ts";
import type { EtcdApi } from "../etcd/etcd-api.ts";
import { decodeLease, encodeLease, type Lease, leaseKey } from "./lease-value.ts";
import { isShaky, type Renewal, remainingMs, shakyAt } from "./renewal.ts";
import { untilDeleted } from "./until-deleted.ts";

export interface LeaseKeeperOptions {
  readonly self: PeerId;
  /** etcd ends the lease if the leader has not renewed it for this many seconds. */
  readonly ttlSeconds: number;
}

export interface LeaseKeeperDeps {
  readonly etcd: EtcdApi;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  readonly log: Logger;
  /**
   * Whether this node may become the leader. While the function returns false, this node does not take the lease even
   * if no other voter holds it. Default: always true.
   */
  readonly mayLead?: () => boolean;
  /**
   * The wall clock in milliseconds. It is used only to detect a jump in time, by comparing it with the monotonic clock
   * `now`. Default: Date.now.
   */
  readonly wall?: () => number;
  /** Resolves after the delay, or earlier if the signal aborts. Default: real timers. */
  readonly sleep?: (ms: number, signal: AbortSignal) => Promise<void>;
}

export interface LeaseEvents {
  /** This node has acquired the lease. */
  readonly taken: (lease: Lease) => void;
  /** This node no longer holds the lease, because it was revoked, has expired or was released. */
  readonly lost: (lease: Lease) => void;
  /**
   * The lease is in doubt ("shaky"), because its renewal is overdue or the clock has jumped. This node may still hold
   * the lease, but must abort the work that it began as leader.
   */
  readonly shaky: (lease: Lease) => void;
  /** The lease was in doubt (see the event `shaky`), but has now been renewed. */
  readonly steady: (lease: Lease) => void;
  /** The lease holder has changed, as far as this node knows. */
  readonly holder: (lease: Lease | null) => void;
}

const retryMs = { first: 200, longest: 2000 };
/** The delay before a failed renewal is retried. */
const renewRetryMs = 100;
/**
 * The part of the TTL that one attempt to renew the lease may take. An etcd without a Raft leader holds a renewal for
 * a whole election timeout, even if a leader is elected sooner.
 */
const renewalShare = 1 / 4;
/**
 * These two times apply when this node revokes a failed leader's lease. `revokeReadMs` is the deadline for reading the
 * lease, and `revokeRetryMs` is the delay between attempts.
 */
const revokeReadMs = 1000;
const revokeRetryMs = 50;
/**
 * After giving up the lease voluntarily, this node does not try to take it again for this long, so that another voter
 * can take it.
 */
const yieldMs = 3_000;
const resignDeadlineMs = 1000;

/**
 * Continuously tries to acquire the leader lease, and renews the lease while this node holds it. The events of this
 * class only tell the leader when to stop working, and may come some time after the lease was lost. That delay is safe,
 * because every write to the journal checks the lease again within its etcd transaction.
 */
export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  readonly #deps: LeaseKeeperDeps;
  readonly #wall: () => number;
  readonly #sleep: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly #listeners: { [Event in keyof LeaseEvents]: Set<LeaseEvents[Event]> } = {
    taken: new Set(),
    lost: new Set(),
    shaky: new Set(),
    steady: new Set(),
    holder: new Set(),
  };
  #stop = new AbortController();
  #loop: Promise<void> = Promise.resolve();
  #resigned = new AbortController();
  #yieldsUntil = 0;
  #own: { readonly lease: Lease; renewal: Renewal; shakyEmitted: boolean } | null = null;
  #holder: Lease | null = null;

  constructor(options: LeaseKeeperOptions, deps: LeaseKeeperDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#wall = deps.wall ?? Date.now;
    this.#sleep = deps.sleep ?? sleepUnreferenced;
  }

  start(): void {
    this.#stop = new AbortController();
    this.#loop = this.#campaign(this.#stop.signal);
  }

  /** Stops campaigning and releases the lease, so that another voter can take it immediately. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#loop;
  }

  /** Releases the lease, and lets the other voters campaign first. */
  resign(): void {
    if (this.#own === null) return;
    this.#yieldsUntil = this.#deps.now() + yieldMs;
    this.#resigned.abort();
    this.#resigned = new AbortController();
  }

  /** The lease if this node believes that it holds it, or else null. */
  held(): Lease | null {
    return this.remaining() > 0 ? (this.#own?.lease ?? null) : null;
  }

  /** The last known lease of any holder. It may be out of date while there is no quorum. */
  holder(): Lease | null {
    return this.#holder;
  }

  /** The milliseconds until this node's lease may expire unless it is renewed, or 0 if this node does not hold it. */
  remaining(): number {
    return this.#own ? remainingMs(this.#own.renewal, this.#deps.now()) : 0;
  }

  /**
   * Whether the lease is in doubt, because its renewal is overdue or the clock has jumped. The leader must then abort
   * its work, and read the journal again before it continues. Also true if this node does not hold the lease.
   */
  shaky(): boolean {
    return this.#own === null || isShaky(this.#own.renewal, this.#deps.now(), this.#wall());
  }

  /** @returns a function that removes the listener */
  on<Event extends keyof LeaseEvents>(event: Event, listener: LeaseEvents[Event]): () => void {
    this.#listeners[event].add(listener);
    return () => this.#listeners[event].delete(listener);
  }

  /**
   * Revokes the lease of a failed leader, so that the next leader need not wait for the TTL to expire. If a new lease
   * has been taken in the meantime, the new lease is not revoked. The method retries for up to one TTL, because etcd
   * may be electing a new Raft leader at the same time.
   * @returns false if the peer does not hold the lease
   */
  async revokeHolder(peer: PeerId): Promise<boolean> {
    const known = this.#holder;
    const end = this.#deps.now() + this.#options.ttlSeconds * 1000;
    for (;;) {
      try {
        const [kv] = (await this.#deps.etcd.range(leaseKey, { deadlineMs: revokeReadMs })).kvs;
        const lease = kv && decodeLease(kv);
        if (lease?.holder !== peer) return false;
        if (known?.holder === peer && known.epoch !== lease.epoch) return false;
        await this.#revoke(lease.leaseId);
        return true;
      } catch (error) {
        if (this.#stop.signal.aborted || this.#deps.now() >= end) throw error;
        await this.#sleep(revokeRetryMs, this.#stop.signal);
      }
    }
  }

  async #campaign(signal: AbortSignal): Promise<void> {
    let pauseMs = retryMs.first;
    while (!signal.aborted) {
      try {
        await this.#round(signal);
        pauseMs = retryMs.first;
      } catch (error) {
        if (signal.aborted) break;
        this.#deps.log.debug(
          { error: messageOf(error) },
          "this node's attempt to become the leader was interrupted",
        );
        await this.#sleep(pauseMs, signal);
        pauseMs = Math.min(pauseMs * 2, retryMs.longest);
      }
    }
  }

  /**
   * Runs one round of competing for the leader lease. If another voter holds the lease, the method waits until the
   * lease is free. Otherwise it takes the lease, and renews it until it is lost.
   */
  async #round(signal: AbortSignal): Promise<void> {
    const { etcd } = this.#deps;
    const { kvs, revision } = await etcd.range(leaseKey, { signal });
    const [kv] = kvs;
    if (kv) {
      const lease = decodeLease(kv);
      this.#setHolder(lease);
      if (lease.holder === this.#options.self) {
        // The lease names this node, but nothing is renewing it. It is left over from an earlier run of the daemon, or
        // from a transaction whose reply was lost.
        await this.#revoke(lease.leaseId, signal);
      } else {
        await untilDeleted(etcd, leaseKey, revision + 1, signal);
      }
      return;
    }
    this.#setHolder(null);
    const yields = this.#deps.now() < this.#yieldsUntil || this.#deps.mayLead?.() === false;
    if (yields) await this.#sleep(retryMs.first, signal);
    else await this.#take(signal);
  }

  async #take(signal: AbortSignal): Promise<void> {
    const { etcd } = this.#deps;
    const { self, ttlSeconds } = this.#options;
    const renewal = this.#sendingNow(ttlSeconds);
    const { id } = await etcd.leaseGrant(ttlSeconds, { signal });
    let taken = false;
    try {
      const { succeeded, revision } = await etcd.txn(
        {
          compare: [{ key: leaseKey, target: "create", result: "equal", revision: 0 }],
          success: [{ do: "put", key: leaseKey, value: encodeLease(self, id), lease: id }],
          failure: [],
        },
        { signal },
      );
      if (!succeeded) return;
      taken = true;
      await this.#keep({ holder: self, epoch: revision, leaseId: id }, renewal, signal);
    } finally {
      // If the transaction timed out, etcd may have created the leader's key, or may still create it. Revoke the etcd
      // lease that was granted for that key. That deletes the key if it already exists, and otherwise makes the pending
      // transaction fail.
      if (!taken) await this.#revoke(id).catch(() => undefined);
    }
  }

  async #keep(lease: Lease, renewal: Renewal, signal: AbortSignal): Promise<void> {
    this.#own = { lease, renewal, shakyEmitted: false };
    this.#setHolder(lease);
    this.#deps.log.info({ epoch: lease.epoch }, "leader lease taken");
    this.#emit("taken", lease);
    const ended = new AbortController();
    const either = AbortSignal.any([signal, ended.signal, this.#resigned.signal]);
    const watching = untilDeleted(this.#deps.etcd, leaseKey, lease.epoch + 1, either).then(
      () => ended.abort(),
      (error: unknown) => {
        // A failed watch is not fatal. If this node loses the lease, the next renewal still detects that.
        this.#deps.log.warn(
          { error: messageOf(error) },
          "could not watch the leader lease in etcd for changes",
        );
      },
    );
    await this.#renewUntilLost(lease, either);
    ended.abort();
    await watching;
    this.#own = null;
    this.#setHolder(null);
    this.#deps.log.info({ epoch: lease.epoch }, "leader lease lost");
    this.#emit("lost", lease);
    // The lease may still exist in etcd, for example if this node is stopping or a renewal arrived late. Revoke it, so
    // that another voter can take over immediately.
    await this.#revoke(lease.leaseId, undefined, resignDeadlineMs).catch(() => undefined);
  }

  async #renewUntilLost(lease: Lease, signal: AbortSignal): Promise<void> {
    const { now } = this.#deps;
    let nextTry = this.#nextRenewal();
    while (!signal.aborted) {
      const own = this.#own;
      if (!own || now() >= own.renewal.sentAt + own.renewal.ttlMs) return;
      // If the lease has just come into doubt, renew it immediately. The reply shows whether the lease still exists.
      if (this.#becameShaky()) nextTry = now();
      const wakeAt = own.shakyEmitted ? nextTry : Math.min(nextTry, shakyAt(own.renewal));
      const restMs = wakeAt - now();
      if (restMs > 0) {
        await this.#sleep(restMs, signal);
        continue;
      }
      const outcome = await this.#renew(lease, signal);
      if (outcome === "gone") return;
      nextTry = outcome === "renewed" ? this.#nextRenewal() : now() + renewRetryMs;
    }
  }

  #nextRenewal(): number {
    const renewal = this.#own?.renewal;
    return renewal ? renewal.sentAt + renewal.ttlMs / 3 : 0;
  }

  async #renew(lease: Lease, signal: AbortSignal): Promise<"renewed" | "failed" | "gone"> {
    const own = this.#own;
    if (!own) return "gone";
    const sending = this.#sendingNow(this.#options.ttlSeconds);
    // Give the renewal a deadline, so that a hanging call cannot delay the warnings to the leader. The event `shaky`
    // must be emitted when half of the lease's TTL has passed without a renewal, and `lost` when the whole TTL has
    // passed.
    const until = own.shakyEmitted ? own.renewal.sentAt + own.renewal.ttlMs : shakyAt(own.renewal);
    const deadlineMs = Math.max(1, Math.ceil(Math.min(until - sending.sentAt, sending.ttlMs * renewalShare)));
    try {
      const { ttlSeconds } = await this.#deps.etcd.leaseKeepAlive(lease.leaseId, { deadlineMs, signal });
      if (ttlSeconds <= 0) return "gone";
      this.#own = { lease, renewal: { ...sending, ttlMs: ttlSeconds * 1000 }, shakyEmitted: false };
      if (own.shakyEmitted) this.#emit("steady", lease);
      return "renewed";
    } catch (error) {
      if (isMicrocephError(error, "NOT_FOUND")) return "gone";
      return "failed";
    }
  }

  #becameShaky(): boolean {
    const own = this.#own;
    if (!own || own.shakyEmitted || !this.shaky()) return false;
    own.shakyEmitted = true;
    this.#deps.log.warn(
      { epoch: own.lease.epoch },
      "the leader lease was not renewed in time, or the clock jumped",
    );
    this.#emit("shaky", own.lease);
    return true;
  }

  #sendingNow(ttlSeconds: number): Renewal {
    return { sentAt: this.#deps.now(), wallAt: this.#wall(), ttlMs: ttlSeconds * 1000 };
  }

  async #revoke(leaseId: string, signal?: AbortSignal, deadlineMs?: number): Promise<void> {
    try {
      await this.#deps.etcd.leaseRevoke(leaseId, {
        ...(signal ? { signal } : {}),
        ...(deadlineMs === undefined ? {} : { deadlineMs }),
      });
    } catch (error) {
      if (!isMicrocephError(error, "NOT_FOUND")) throw error;
    }
  }

  #setHolder(lease: Lease | null): void {
    if (this.#holder?.epoch === lease?.epoch) return;
    this.#holder = lease;
    this.#emit("holder", lease);
  }

  #emit<Event extends keyof LeaseEvents>(event: Event, lease: Parameters<LeaseEvents[Event]>[0]): void {
    for (const listener of this.#listeners[event]) (listener as (lease: Lease | null) => void)(lease);
  }
}
