import { randomInt } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import { isMicrocephError, messageOf } from "../../errors/microceph-error.ts";
import {
  digestOf,
  emptyState,
  merge,
  type SharedState,
  sharedState,
} from "../../features/admin/accounts/state.ts";
import type { Json } from "../../ids/json.ts";

const storeKey = "ui/shared";
const stored = z.object({ cluster: z.string().nullable(), state: sharedState });

/** After its start, a member waits this long for another member before it trusts its own copy. */
export const startGraceMs = 6_000;
const retryMs = 2_000;
/** How often a member compares its copy with that of one random member. */
const compareMs = 9_000;

export const stateMessage = z.object({ digest: z.string(), state: sharedState.nullable() });
export type StateMessage = Shape<typeof stateMessage>;

export interface Peer {
  readonly id: string;
  readonly name: string;
  readonly isReachable: boolean;
  /** Throws NOT_FOUND if the member's version has no accounts. */
  exchange(message: StateMessage): Promise<StateMessage>;
}

interface Store {
  get(key: string): unknown;
  put(key: string, value: Json): void;
}

export interface ReplicaDeps {
  readonly store: Store;
  /** Null until this node knows that it is a member. */
  readonly membership: () => { readonly cluster: string; readonly peers: readonly Peer[] } | null;
  readonly onChange: () => void;
  readonly steadyNow: () => number;
  readonly log: Pick<Logger, "debug" | "warn">;
}

/** This node's copy of the shared state. It synchronises directly with the other members, so it needs no quorum. */
export class Replica {
  readonly #deps: ReplicaDeps;
  /** The last exchange with each member since that member became reachable. */
  readonly #exchanges = new Map<string, { at: number; hasFailed: boolean; first: Promise<boolean> }>();
  /** The last answer of each member that has answered. */
  readonly #answers = new Map<string, "state" | "no accounts">();
  #state: SharedState;
  /** Null while the state belongs to this node alone, as it does before the node has a cluster. */
  #cluster: string | null;
  #memberSince: number | undefined;
  #comparedAt = 0;
  #hasSynchronised = false;

  constructor(deps: ReplicaDeps) {
    this.#deps = deps;
    const record = stored.safeParse(deps.store.get(storeKey)).data;
    this.#state = record?.state ?? emptyState;
    this.#cluster = record?.cluster ?? null;
  }

  get state(): SharedState {
    return this.#state;
  }

  /** True if the member runs a version without accounts. */
  lacksAccounts(peer: string): boolean {
    return this.#answers.get(peer) === "no accounts";
  }

  /** True if this member has another member's state, or has waited for it long enough. */
  get isCurrent(): boolean {
    return this.#cluster !== null && !this.#isStarting();
  }

  /** The state, after catching up with every member that has just become reachable. */
  async current(): Promise<SharedState> {
    await this.#catchUp();
    while (this.#isStarting()) {
      await delay(100);
      await this.#catchUp();
    }
    return this.#state;
  }

  /** Repairs what the members have missed. Call it every few seconds. It never throws. */
  async reconcile(): Promise<void> {
    // A member without a state has nothing to send, and the others send theirs when it becomes reachable.
    if (this.#state === emptyState) return;
    await this.#catchUp();
    const peers = this.#peers().filter(({ isReachable }) => isReachable);
    const now = this.#deps.steadyNow();
    if (peers.length === 0 || now - this.#comparedAt < compareMs) return;
    this.#comparedAt = now;
    const peer = peers[randomInt(peers.length)];
    if (peer !== undefined) await this.#synchronise(peer, null);
  }

  /**
   * Stores a change at once, and then sends it to the other members. Throws DISK_FULL.
   * @returns the names of the members that have not received the change yet
   */
  async change(delta: Partial<SharedState>): Promise<string[]> {
    this.#followMembership();
    const state = merge(this.#state, delta);
    this.#store(this.#cluster, state);
    this.#state = state;
    return this.#spread(delta);
  }

  /** Like `change`, but a full disk does not fail it. People must be able to sign in and act on such a host. */
  async note(delta: Partial<SharedState>): Promise<void> {
    this.#adopt(merge(this.#state, delta));
    await this.#spread(delta);
  }

  /** Replaces the state with that of a backup. Throws DISK_FULL. */
  restore(cluster: string, state: SharedState): void {
    this.#store(cluster, state);
    this.#cluster = cluster;
    this.#state = state;
  }

  /** Handles the request of another member. */
  answer({ digest, state }: StateMessage): StateMessage {
    this.#followMembership();
    if (state !== null) this.#receive(state);
    const own = this.#message(null);
    return own.digest === digest ? own : this.#message(this.#state);
  }

  async #spread(delta: Partial<SharedState>): Promise<string[]> {
    this.#deps.onChange();
    const peers = this.#peers();
    if (this.#cluster === null) return peers.map(({ name }) => name);
    const missed = await Promise.all(
      peers.map(async (peer) =>
        peer.isReachable && (await this.#synchronise(peer, { ...emptyState, ...delta })) ? [] : [peer.name],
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
      // Nobody waits for a retry, or one hanging member would delay every request.
      if (last.hasFailed && now - last.at >= retryMs) {
        last.at = now;
        void this.#synchronise(peer, null);
      }
      return last.first;
    });
    await Promise.all(waits);
    const membership = this.#deps.membership();
    if (this.#cluster !== null || membership === null) return;
    // The accounts that this node created alone become the cluster's when every member has reported having none.
    if (!membership.peers.every(({ id }) => this.#answers.has(id))) return;
    this.#join(membership.cluster, this.#state);
    await this.#spread(this.#state);
  }

  /** Returns whether the member now has this node's state, or has a version without accounts. */
  async #synchronise(peer: Peer, delta: SharedState | null): Promise<boolean> {
    let hasFailed = false;
    try {
      const reply = await peer.exchange(this.#message(delta));
      if (reply.state !== null) this.#receive(reply.state);
      this.#hasSynchronised = true;
      this.#answers.set(peer.id, "state");
      if (this.#message(null).digest !== reply.digest) await peer.exchange(this.#message(this.#state));
    } catch (error) {
      hasFailed = !isMicrocephError(error, "NOT_FOUND");
      if (!hasFailed) this.#answers.set(peer.id, "no accounts");
      this.#deps.log.debug(
        { error: messageOf(error) },
        "could not exchange the web page's accounts with another member",
      );
    }
    const last = this.#exchanges.get(peer.id);
    if (last !== undefined) Object.assign(last, { at: this.#deps.steadyNow(), hasFailed });
    return !hasFailed;
  }

  /** A node sends nothing until it knows whether its cluster has accounts already. */
  #message(state: SharedState | null): StateMessage {
    if (this.#cluster === null) return { digest: digestOf(emptyState), state: null };
    return { digest: digestOf(this.#state), state };
  }

  #receive(state: SharedState): void {
    const cluster = this.#deps.membership()?.cluster;
    if (cluster === undefined) return;
    // A node that joins must not bring an administrator into a cluster that has its own.
    if (this.#cluster === null && state.accounts.length > 0) this.#join(cluster, emptyState);
    const merged = merge(this.#state, state);
    if (digestOf(merged) === digestOf(this.#state)) return;
    this.#adopt(merged);
    this.#deps.onChange();
  }

  #peers(): readonly Peer[] {
    this.#followMembership();
    return this.#deps.membership()?.peers ?? [];
  }

  /** Discards the state of another cluster. A state without accounts becomes the cluster's at once. */
  #followMembership(): void {
    const membership = this.#deps.membership();
    if (membership === null) return;
    this.#memberSince ??= this.#deps.steadyNow();
    if (this.#cluster !== null && this.#cluster !== membership.cluster)
      this.#join(membership.cluster, emptyState);
    if (this.#cluster === null && this.#state.accounts.length === 0)
      this.#join(membership.cluster, this.#state);
  }

  #isStarting(): boolean {
    if (this.#hasSynchronised || this.#peers().length === 0) return false;
    return this.#deps.steadyNow() - (this.#memberSince ?? 0) < startGraceMs;
  }

  #join(cluster: string, state: SharedState): void {
    this.#cluster = cluster;
    this.#adopt(state);
  }

  #store(cluster: string | null, state: SharedState): void {
    this.#deps.store.put(storeKey, { cluster, state } as unknown as Json);
  }

  #adopt(state: SharedState): void {
    this.#state = state;
    try {
      this.#store(this.#cluster, state);
    } catch (error) {
      this.#deps.log.warn({ error: messageOf(error) }, "could not store the web page's accounts and history");
    }
  }
}
