import { randomInt } from "node:crypto";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import { pollUntil } from "#process/wait-until.ts";
import type { SecretCollection, SecretFile, SecretMessage, SecretPeer } from "./collection.ts";

/**
 * After the daemon starts, a member waits up to this long to synchronise with another member. After that, it uses its
 * own copy of the secrets, which may be outdated.
 */
export const startGraceMs = 6_000;
const retryMs = 2_000;

export interface ReplicaDeps<State> {
  readonly store: SecretFile;
  /** Null until this node knows that it is a member. */
  membership(): { readonly cluster: string; readonly peers: readonly SecretPeer<State>[] } | null;
  readonly steadyNow: () => number;
  readonly log: Pick<Logger, "debug" | "warn">;
}

/**
 * This node's copy of one collection of secrets. The copy is synchronised directly with the other members, and not
 * through etcd, so it works without a quorum.
 */
export class Replica<State> {
  readonly collection: SecretCollection<State>;
  readonly #deps: ReplicaDeps<State>;
  readonly #listeners: (() => void)[] = [];
  /** For each member, this node's last attempt to synchronise the secrets with it since the member became reachable. */
  readonly #exchanges = new Map<string, { at: number; hasFailed: boolean; first: Promise<boolean> }>();
  /** The members that have answered an exchange. */
  readonly #answered = new Set<string>();
  #state: State;
  /**
   * The cluster to which the secrets belong. Null while they belong only to this node, for example before it joins a
   * cluster.
   */
  #cluster: string | null;
  #memberSince: number | undefined;
  #comparedAt = 0;
  #hasSynchronised = false;

  constructor(collection: SecretCollection<State>, deps: ReplicaDeps<State>) {
    this.collection = collection;
    this.#deps = deps;
    const { cluster, state } = collection.read(deps.store);
    this.#state = state;
    this.#cluster = cluster;
  }

  get state(): State {
    return this.#state;
  }

  /** Calls `listener` after each change that this node sends or receives. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /**
   * True if this member has synchronised the collection with another member, has no other member to ask, or has waited
   * `startGraceMs` for an answer.
   */
  get isCurrent(): boolean {
    return this.#cluster !== null && !this.#isStarting();
  }

  /** Returns the collection's contents, after synchronising with every member that has just become reachable. */
  async current(): Promise<State> {
    const hasCaughtUp = async (): Promise<true | undefined> => {
      await this.#catchUp();
      return !this.#isStarting() || undefined;
    };
    await pollUntil(hasCaughtUp, { deadlineMs: Number.POSITIVE_INFINITY, intervalMs: 100 });
    return this.#state;
  }

  /**
   * Synchronises with other members, to repair changes that a member has missed. Call this every few seconds. It never
   * throws.
   */
  async reconcile(): Promise<void> {
    // If this node's copy is empty, it has nothing to send. It need not ask either, because the other members send
    // their copies when this node becomes reachable.
    if (this.#state === this.collection.empty) return;
    await this.#catchUp();
    const peers = this.#peers().filter(({ isReachable }) => isReachable);
    const now = this.#deps.steadyNow();
    if (peers.length === 0 || now - this.#comparedAt < this.collection.compareIntervalMs) return;
    this.#comparedAt = now;
    const peer = peers[randomInt(peers.length)];
    if (peer !== undefined) await this.#synchronise(peer, null);
  }

  /**
   * Makes the next `reconcile` compare the collection with every member. Call this if some member is known to lack a
   * secret.
   */
  compareSoon(): void {
    this.#exchanges.clear();
  }

  /** Stores a change on this node, without sending the change to other members. Throws DISK_FULL. */
  put(delta: Partial<State>): void {
    this.#followMembership();
    this.replace(this.collection.merge(this.#state, delta));
  }

  /**
   * Stores a change at once, and then sends it to the other members. Throws DISK_FULL.
   * @returns the names of the members that have not received the change yet
   */
  async change(delta: Partial<State>): Promise<string[]> {
    this.put(delta);
    return this.spread(delta);
  }

  /**
   * Applies a change to the secrets and sends it to the other members. Unlike `change`, this method does not throw if
   * the disk is full. The change then stays in memory only, so that people can still sign in and work on a host with a
   * full disk.
   */
  async note(delta: Partial<State>): Promise<void> {
    this.#adopt(this.collection.merge(this.#state, delta));
    await this.spread(delta);
  }

  /** Replaces this node's copy of the collection, for example with the copy from a backup. Throws DISK_FULL. */
  replace(state: State, cluster = this.#cluster): void {
    this.collection.write(this.#deps.store, { cluster, state });
    this.#cluster = cluster;
    this.#state = state;
  }

  /** Handles the request of another member. */
  answer({ digest, state }: SecretMessage<State>): SecretMessage<State> {
    this.#followMembership();
    if (state !== null) this.#receive(state);
    const own = this.#message(null);
    return own.digest === digest ? own : this.#message(this.#state);
  }

  /**
   * Sends a change that is already stored.
   * @returns the names of the members that have not received the change yet
   */
  async spread(delta: Partial<State>): Promise<string[]> {
    this.#notify();
    const peers = this.#peers();
    if (this.#cluster === null) return peers.map(({ name }) => name);
    const missed = await Promise.all(
      peers.map(async (peer) =>
        peer.isReachable && (await this.#synchronise(peer, { ...this.collection.empty, ...delta }))
          ? []
          : [peer.name],
      ),
    );
    return missed.flat();
  }

  async #catchUp(): Promise<void> {
    const now = this.#deps.steadyNow();
    const waits = this.#peers().map((peer) => {
      const last = this.#exchanges.get(peer.id);
      if (!peer.isReachable) return void this.#exchanges.delete(peer.id);
      if (last === undefined) {
        const first = this.#synchronise(peer, null);
        this.#exchanges.set(peer.id, { at: now, hasFailed: false, first });
        return first;
      }
      // Retry a failed exchange in the background. If callers waited for the retry, one hanging member would delay
      // every request.
      if (last.hasFailed && now - last.at >= retryMs) {
        last.at = now;
        void this.#synchronise(peer, null);
      }
      return last.first;
    });
    await Promise.all(waits);
    const membership = this.#deps.membership();
    if (this.#cluster !== null || membership === null) return;
    // This node still has sign-in credentials from before it joined the cluster. It may share them only if the cluster
    // has no credentials of its own, so wait until every member has answered. If any answer had contained credentials,
    // this node would already have discarded its own.
    if (!membership.peers.every(({ id }) => this.#answered.has(id))) return;
    this.#join(membership.cluster, this.#state);
    await this.spread(this.#state);
  }

  /** Exchanges secrets with one member. Returns true if the member now has this node's secrets. */
  async #synchronise(peer: SecretPeer<State>, delta: State | null): Promise<boolean> {
    let hasFailed = false;
    try {
      const reply = await peer.exchange(this.#message(delta));
      if (reply.state !== null) this.#receive(reply.state);
      this.#hasSynchronised = true;
      this.#answered.add(peer.id);
      if (this.#message(null).digest !== reply.digest) await peer.exchange(this.#message(this.#state));
    } catch (error) {
      hasFailed = true;
      this.#deps.log.debug(
        { collection: this.collection.name, error: messageOf(error) },
        "could not exchange secrets with another member",
      );
    }
    const last = this.#exchanges.get(peer.id);
    if (last !== undefined) Object.assign(last, { at: this.#deps.steadyNow(), hasFailed });
    return !hasFailed;
  }

  /**
   * Builds a sync message for another member. A node that has just joined may have sign-in credentials of its own,
   * which it must discard if the cluster already has credentials. Until that is decided, the node reports an empty
   * collection.
   */
  #message(state: State | null): SecretMessage<State> {
    if (this.#cluster === null) return { digest: this.collection.digest(this.collection.empty), state: null };
    return { digest: this.collection.digest(this.#state), state };
  }

  #receive(state: State): void {
    const cluster = this.#deps.membership()?.cluster;
    if (cluster === undefined) return;
    // If the cluster already has secrets that let somebody sign in, discard the secrets from before this node joined.
    // Otherwise joining would add an administrator to the cluster.
    if (this.#cluster === null && this.collection.grantsAccess(state))
      this.#join(cluster, this.collection.empty);
    const merged = this.collection.merge(this.#state, state);
    if (this.collection.digest(merged) === this.collection.digest(this.#state)) return;
    this.#adopt(merged);
    this.#notify();
  }

  #peers(): readonly SecretPeer<State>[] {
    this.#followMembership();
    return this.#deps.membership()?.peers ?? [];
  }

  /**
   * Makes the stored secrets belong to this node's current cluster. Secrets that belong to another cluster are
   * discarded. Secrets from before the node joined any cluster are kept. If they include sign-in credentials, this
   * method does not assign them to the cluster yet, because the other members must first report whether the cluster has
   * credentials of its own.
   */
  #followMembership(): void {
    const membership = this.#deps.membership();
    if (membership === null) return;
    this.#memberSince ??= this.#deps.steadyNow();
    if (this.#cluster !== null && this.#cluster !== membership.cluster)
      this.#join(membership.cluster, this.collection.empty);
    if (this.#cluster === null && !this.collection.grantsAccess(this.#state))
      this.#join(membership.cluster, this.#state);
  }

  #isStarting(): boolean {
    if (this.#hasSynchronised || this.#peers().length === 0) return false;
    return this.#deps.steadyNow() - (this.#memberSince ?? 0) < startGraceMs;
  }

  #join(cluster: string, state: State): void {
    this.#cluster = cluster;
    this.#adopt(state);
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }

  #adopt(state: State): void {
    this.#state = state;
    try {
      this.replace(state);
    } catch (error) {
      this.#deps.log.warn(
        { collection: this.collection.name, error: messageOf(error) },
        "could not store replicated secrets",
      );
    }
  }
}
