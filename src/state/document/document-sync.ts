import type { Logger } from "pino";
import { messageOf } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { DocumentStore } from "./document-store.ts";
import { type SetTimer, setRealTimer } from "./set-timer.ts";
import { SyncLink } from "./sync-link.ts";
import { headsSchema, sameHeads } from "./sync-messages.ts";
import { chooseSyncPeers, retryDelay } from "./sync-peers.ts";
import { SyncResponder } from "./sync-responder.ts";

/** Times in milliseconds. */
export const syncDefaults = {
  /** Edits are gathered for so long before others hear of them. */
  gatherMs: 50,
  /** By how much peers differ in when they react to the same news: most of them then have it already. */
  spreadMs: 200,
  /** Heads are compared at least so often, in case every hint was lost. */
  periodMs: 30_000,
} as const;

const laterEpoch = "the member has not followed a compaction";
/** A gossip message holds 64 KiB; some of the heads are a hint as good as all. */
const maxHeadsInHint = 512;
/**
 * When a member without a link to a hint's sender asks one neighbour after another, in `spreadMs`, until it has the
 * news: the first may not have them yet, and no neighbour may have chosen this member to tell.
 */
const askSpreads = [2, 4, 5, 7, 14];

export interface DocumentSyncDeps {
  readonly document: DocumentStore;
  /** Ask one member; rejects after its deadline. Frames are below 3 MiB. */
  readonly request: (peer: PeerId, body: Json, signal: AbortSignal) => Promise<Json>;
  readonly connected: () => PeerId[];
  /** Tell all members our heads, as a hint that may be lost. */
  readonly publishHeads: (heads: string[]) => void | Promise<void>;
  readonly log: Logger;
  /** Milliseconds, of any clock. */
  readonly now: () => number;
  /** [0, 1) */
  readonly random: () => number;
  /** Run something after so many milliseconds; the result takes it back. */
  readonly after?: SetTimer;
}

interface Peer {
  readonly link: SyncLink;
  readonly abort: AbortController;
  /** What it last said it has. */
  heads: readonly string[] | undefined;
  running: boolean;
  timer: (() => void) | undefined;
  dueAt: number;
  /** Run again after the one that is running. */
  again: boolean;
  /** Skip the run if by then we have these. */
  unless: readonly string[] | undefined;
  failures: number;
  /** After a failure: no exchange before this. */
  notBefore: number;
  /** Since when, and why, no exchange has succeeded. */
  differs: { readonly since: number; readonly reason: string } | undefined;
  /** True if the last exchange has succeeded. */
  isCaughtUp: boolean;
}

/** A connected member whose copy cannot be brought in line with this one. */
export interface DifferingCopy {
  readonly peer: PeerId;
  readonly forMs: number;
  readonly reason: string;
}

/**
 * Keeps documents equal: with few peers of a large mesh, one exchange at a time with each. News travel from
 * neighbour to neighbour; hints shorten the way; the periodic check repairs what both missed.
 */
export class DocumentSync {
  readonly #deps: DocumentSyncDeps;
  readonly #options: { readonly gatherMs: number; readonly spreadMs: number; readonly periodMs: number };
  readonly #responder: SyncResponder;
  readonly #peers = new Map<PeerId, Peer>();
  readonly #counts = { exchanges: 0, failures: 0, hints: 0, hints_dropped: 0 };
  #chosen: PeerId[] = [];
  readonly #running = new Set<Promise<void>>();
  #started = false;
  #stopListening: (() => void) | undefined;
  readonly #after: SetTimer;
  #periodTimer: (() => void) | undefined;
  #changeTimer: (() => void) | undefined;
  #hasLocalChange = false;

  constructor(deps: DocumentSyncDeps, options: Partial<typeof syncDefaults> = {}) {
    this.#deps = deps;
    this.#options = { ...syncDefaults, ...options };
    this.#after = deps.after ?? setRealTimer;
    this.#responder = new SyncResponder({
      document: deps.document,
      now: deps.now,
      onHeads: (from, heads) => this.#recordHeads(from, heads),
      onLaterEpoch: (from) => {
        if (this.#started) this.#scheduleExchange(from, 0);
      },
    });
  }

  /** The document is open by now. */
  start(): void {
    this.#started = true;
    this.#stopListening = this.#deps.document.on("change", ({ local }) => this.#onChange(local));
    for (const peer of this.#deps.connected()) this.onConnect(peer);
    this.#periodicCheck();
  }

  /** Ends what is under way and waits for it. */
  async stop(): Promise<void> {
    this.#started = false;
    this.#stopListening?.();
    this.#periodTimer?.();
    this.#changeTimer?.();
    this.#changeTimer = undefined;
    for (const id of [...this.#peers.keys(), ...this.#responder.peers()]) this.onDisconnect(id);
    await Promise.allSettled(this.#running);
  }

  /** Answer another member's request. Throws DISK_FULL. */
  async handle(from: PeerId, body: Json): Promise<Json> {
    return this.#responder.handle(from, body) as Json;
  }

  /** A hint: the body that `publishHeads` was given there. Whatever it is, it costs a few exchanges at most. */
  onHeads(from: PeerId, body: Json): void {
    if (!this.#started) return;
    const parsed = headsSchema.safeParse(body);
    if (!parsed.success) {
      this.#counts.hints_dropped += 1;
      return;
    }
    this.#counts.hints += 1;
    const heads = parsed.data;
    const connected = this.#deps.connected();
    if (connected.includes(from)) this.#recordHeads(from, heads);
    if (this.#deps.document.hasHeads(heads)) return;
    // The sender tells its own neighbours right now; the others ask a neighbour of theirs first, not all of
    // them the sender.
    const chosen = this.#chosen.filter((peer) => connected.includes(peer));
    if (chosen.includes(from)) this.#scheduleExchange(from, this.#jitter(1), heads);
    else {
      const first = Math.floor(this.#deps.random() * chosen.length);
      const spreads = connected.includes(from) ? askSpreads.slice(0, 1) : askSpreads;
      for (const [turn, factor] of spreads.entries()) {
        const neighbour = chosen[(first + turn) % chosen.length];
        if (neighbour !== undefined) this.#scheduleExchange(neighbour, this.#jitter(factor), heads);
      }
      if (connected.includes(from)) this.#scheduleExchange(from, this.#jitter(10), heads);
    }
  }

  onConnect(peer: PeerId): void {
    if (!this.#started || peer === this.#deps.document.self) return;
    // Both ends see it; one of them asks at once, the other a little later, when it mostly has the news.
    const ours = this.#deps.document.self < peer;
    const known = this.#peers.get(peer);
    if (known !== undefined) known.notBefore = Number.NEGATIVE_INFINITY;
    this.#scheduleExchange(peer, ours ? 0 : this.#options.spreadMs + this.#jitter(1));
  }

  /** Frees all that is kept for the peer. */
  onDisconnect(id: PeerId): void {
    this.#responder.forget(id);
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    peer.timer?.();
    peer.abort.abort();
    this.#peers.delete(id);
  }

  differing(): DifferingCopy[] {
    return [...this.#peers].flatMap(([peer, { differs }]) =>
      differs === undefined ? [] : { peer, forMs: this.#deps.now() - differs.since, reason: differs.reason },
    );
  }

  /** Whether the last exchange with each connected member has succeeded. */
  isSettled(): boolean {
    return this.#deps.connected().every((id) => this.#peers.get(id)?.isCaughtUp === true);
  }

  /** Whether each of these members is connected, and has last reported exactly this copy. */
  isEqualOn(members: readonly PeerId[]): boolean {
    const heads = this.#deps.document.heads();
    return members.every((id) => sameHeads(this.#peers.get(id)?.heads, heads));
  }

  /** Totals since the start, for metrics. */
  counters(): Record<string, number> {
    return { ...this.#counts, ...this.#responder.counts, peers: this.#peers.size };
  }

  #recordHeads(from: PeerId, heads: readonly string[]): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    peer.heads = heads;
    // The member has followed this copy into its epoch, so there is no reason to wait any longer.
    if (peer.differs?.reason === laterEpoch) {
      peer.notBefore = Number.NEGATIVE_INFINITY;
      this.#scheduleExchange(from, this.#jitter(1));
    }
  }

  #onChange(local: boolean): void {
    this.#hasLocalChange ||= local;
    if (this.#changeTimer !== undefined) return;
    const wait = local ? this.#options.gatherMs : this.#options.gatherMs + this.#jitter(1);
    this.#changeTimer = this.#after(wait, () => {
      this.#changeTimer = undefined;
      const heads = this.#deps.document.heads();
      if (this.#hasLocalChange) this.#publish(heads);
      this.#hasLocalChange = false;
      for (const id of this.#choose(this.#chosen)) {
        if (!sameHeads(this.#peers.get(id)?.heads, heads)) this.#scheduleExchange(id, 0);
      }
    });
  }

  #publish(heads: string[]): void {
    Promise.resolve()
      .then(() => this.#deps.publishHeads(heads.slice(0, maxHeadsInHint)))
      .catch((error: unknown) => {
        this.#deps.log.debug(
          { error: messageOf(error) },
          "could not announce this node's version of the cluster's shared configuration",
        );
      });
  }

  #periodicCheck(): void {
    const connected = new Set(this.#deps.connected());
    for (const id of [...this.#peers.keys(), ...this.#responder.peers()]) {
      if (!connected.has(id)) this.onDisconnect(id);
    }
    for (const id of this.#choose([])) this.#scheduleExchange(id, this.#jitter(1));
    const wait = this.#options.periodMs * (0.75 + this.#deps.random() / 2);
    this.#periodTimer = this.#after(wait, () => this.#periodicCheck());
  }

  /** The peers to sync with: those chosen before, while they are connected and as many as they should be. */
  #choose(before: readonly PeerId[]): PeerId[] {
    const connected = this.#deps.connected();
    const kept = before.filter((peer) => connected.includes(peer));
    const fresh = chooseSyncPeers(this.#deps.document.self, connected, this.#deps.random);
    this.#chosen = kept.length === fresh.length ? kept : fresh;
    return this.#chosen;
  }

  #jitter(factor: number): number {
    return this.#options.spreadMs * factor * (0.5 + this.#deps.random() / 2);
  }

  /** Plan an exchange; an earlier plan stays. */
  #scheduleExchange(id: PeerId, wait: number, unless?: readonly string[]): void {
    const peer = this.#peers.get(id) ?? this.#newPeer(id);
    if (peer.running) {
      peer.again = true;
      return;
    }
    const planned = peer.timer !== undefined;
    if (!planned || unless === undefined || peer.unless !== undefined) peer.unless = unless;
    const now = this.#deps.now();
    const dueAt = Math.max(now + wait, peer.notBefore);
    if (planned && peer.dueAt <= dueAt) return;
    peer.timer?.();
    peer.dueAt = dueAt;
    peer.timer = this.#after(dueAt - now, () => this.#run(id, peer));
  }

  #run(id: PeerId, peer: Peer): void {
    peer.timer = undefined;
    const { unless } = peer;
    peer.unless = undefined;
    if (unless !== undefined && this.#deps.document.hasHeads(unless)) return;
    peer.again = false;
    peer.running = true;
    const run = this.#exchange(id, peer).finally(() => {
      this.#running.delete(run);
      peer.running = false;
      if (this.#peers.get(id) !== peer || !this.#deps.connected().includes(id)) return;
      if (peer.failures > 0 || peer.again) this.#scheduleExchange(id, this.#options.gatherMs);
    });
    this.#running.add(run);
  }

  async #exchange(id: PeerId, peer: Peer): Promise<void> {
    this.#counts.exchanges += 1;
    try {
      const outcome = await peer.link.exchange(peer.abort.signal);
      if (outcome.state === "refused")
        return this.#failed(id, peer, outcome.reason === "epoch" ? laterEpoch : `refused: ${outcome.reason}`);
      const { document } = this.#deps;
      const { heads, refetching } = outcome.theirs;
      peer.heads = heads;
      if (document.refetching && !refetching && document.hasHeads(heads)) document.endRefetch();
      if (outcome.state === "stuck") return this.#failed(id, peer, "documents still differ");
      peer.failures = 0;
      peer.differs = undefined;
      peer.isCaughtUp = true;
      peer.again ||= outcome.state === "moved";
    } catch (error) {
      if (!peer.abort.signal.aborted) this.#failed(id, peer, messageOf(error));
    }
  }

  #failed(id: PeerId, peer: Peer, reason: string): void {
    peer.failures += 1;
    peer.differs = { since: peer.differs?.since ?? this.#deps.now(), reason };
    peer.isCaughtUp = false;
    peer.notBefore = this.#deps.now() + retryDelay(peer.failures, this.#deps.random);
    this.#counts.failures += 1;
    this.#deps.log.debug(
      { peer: id, reason, failures: peer.failures },
      "could not synchronise the cluster's shared configuration with another member",
    );
  }

  #newPeer(id: PeerId): Peer {
    const { document, request, random } = this.#deps;
    const peer: Peer = {
      link: new SyncLink({
        document,
        request: (body, signal) => request(id, body, signal),
        newId: () =>
          Math.floor(random() * 2 ** 48).toString(16) + Math.floor(random() * 2 ** 48).toString(16),
      }),
      heads: undefined,
      abort: new AbortController(),
      running: false,
      timer: undefined,
      dueAt: 0,
      again: false,
      unless: undefined,
      failures: 0,
      notBefore: Number.NEGATIVE_INFINITY,
      differs: undefined,
      isCaughtUp: false,
    };
    this.#peers.set(id, peer);
    return peer;
  }
}
