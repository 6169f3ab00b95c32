import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { DocumentStore } from "./document-store.ts";
import { SyncLink } from "./sync-link.ts";
import { headsSchema, sameHeads } from "./sync-messages.ts";
import { chooseSyncPeers, retryDelay } from "./sync-peers.ts";
import { SyncResponder } from "./sync-responder.ts";

/** Runs a callback after a delay, and returns a function that cancels it. */
type SetTimer = (ms: number, run: () => void) => () => void;

/** Uses a real timer, which does not keep the process alive. */
const setRealTimer: SetTimer = (ms, run) => {
  const timer = setTimeout(run, ms);
  timer.unref();
  return () => clearTimeout(timer);
};

/** The default timings for synchronising the document, in milliseconds. */
export const syncDefaults = {
  /** After an edit, this node waits this long for further edits before it notifies other members. */
  gatherMs: 50,
  /**
   * The maximum random delay between hearing of another member's change and requesting that change. The delay keeps the
   * members from all synchronising at once. It also gives other members time to push the change to this node, which
   * often makes the request unnecessary.
   */
  spreadMs: 200,
  /**
   * The average interval at which this node compares the document's heads with its peers, in case all hints were lost.
   */
  periodMs: 30_000,
} as const;

const laterEpoch = "the member has not followed a compaction";
/**
 * The maximum number of document heads in a gossip message, which holds 16 KiB. Each head takes 67 bytes. A subset of
 * the heads is enough to show other members that there is a change.
 */
const maxHeadsInHint = 200;
/**
 * The delays, in multiples of `spreadMs`, at which this node asks for a change that was announced by a member to which
 * it has no link. After each delay, this node asks another one of the members that it regularly syncs with. Several
 * tries are needed, because the first member that is asked may not have the change yet. This node cannot simply wait,
 * because possibly no member would push the change to it.
 */
const askSpreads = [2, 4, 5, 7, 14];

export interface DocumentSyncDeps {
  readonly document: DocumentStore;
  /** Sends a request to one member, and rejects after a deadline. Frames are smaller than 3 MiB. */
  readonly request: (peer: PeerId, body: Json, signal: AbortSignal) => Promise<Json>;
  readonly connected: () => PeerId[];
  /** Gossips the heads of this node's document to all members, to announce a change. The message may be lost. */
  readonly publishHeads: (heads: string[]) => void | Promise<void>;
  readonly log: Logger;
  /** A clock in milliseconds, with any origin. */
  readonly now: () => number;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  /** The timer function. Default: real timers. */
  readonly after?: SetTimer;
}

interface Peer {
  readonly link: SyncLink;
  readonly abort: AbortController;
  /** The heads that the peer last reported. */
  heads: readonly string[] | undefined;
  running: boolean;
  timer: (() => void) | undefined;
  dueAt: number;
  /** True if another sync with this peer must start as soon as the running sync ends. */
  again: boolean;
  /**
   * The document heads that the scheduled sync with this peer is meant to fetch. The sync is skipped if this node has
   * received those changes from elsewhere by the time the sync is due.
   */
  unless: readonly string[] | undefined;
  failures: number;
  /** The earliest time for the next exchange after a failure. */
  notBefore: number;
  /**
   * Set while exchanges with the peer keep failing: the time of the first failure, and the reason for the latest
   * failure.
   */
  differs: { readonly since: number; readonly reason: string } | undefined;
  /** True if the last sync of the document with this peer succeeded. */
  isCaughtUp: boolean;
}

/** A connected member with which synchronisation keeps failing. */
export interface DifferingCopy {
  readonly peer: PeerId;
  readonly forMs: number;
  readonly reason: string;
}

/**
 * Synchronises the document with other members. In a large cluster, each member synchronises with only a few peers. At
 * most one exchange runs with each peer at a time.
 *
 * A change spreads from peer to peer. Gossip announces the change, so that distant members fetch it sooner. A periodic
 * comparison finds any change that a member has still missed.
 */
export class DocumentSync {
  readonly #deps: DocumentSyncDeps;
  readonly #options: { readonly gatherMs: number; readonly spreadMs: number; readonly periodMs: number };
  readonly #responder: SyncResponder;
  readonly #peers = new Map<PeerId, Peer>();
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

  /** The document must already be open. */
  start(): void {
    this.#started = true;
    this.#stopListening = this.#deps.document.on("change", ({ local }) => this.#onChange(local));
    for (const peer of this.#deps.connected()) this.onConnect(peer);
    this.#periodicCheck();
  }

  /** Aborts the running exchanges, and waits for them to end. */
  async stop(): Promise<void> {
    this.#started = false;
    this.#stopListening?.();
    this.#periodTimer?.();
    this.#changeTimer?.();
    this.#changeTimer = undefined;
    for (const id of [...this.#peers.keys(), ...this.#responder.peers()]) this.onDisconnect(id);
    await Promise.allSettled(this.#running);
  }

  /** Answers another member's sync request. Throws DISK_FULL. */
  async handle(from: PeerId, body: Json): Promise<Json> {
    return this.#responder.handle(from, body) as Json;
  }

  /**
   * Handles the document heads that another member has gossiped with `publishHeads`, and fetches any missing changes.
   * Wrong heads cause at most a few needless exchanges.
   */
  onHeads(from: PeerId, body: Json): void {
    if (!this.#started) return;
    const parsed = headsSchema.safeParse(body);
    if (!parsed.success) return;
    const heads = parsed.data;
    const connected = this.#deps.connected();
    if (connected.includes(from)) this.#recordHeads(from, heads);
    if (this.#deps.document.hasHeads(heads)) return;
    // The member that announced the change pushes it to the few peers that it regularly syncs with. If the announcer is
    // not one of this node's regular sync peers, ask those peers for the change first. Otherwise all members would
    // flood the announcer with requests.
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
    // Both members are notified of the new connection. The member with the lower PeerId syncs immediately. The other
    // member syncs a little later, when the first exchange has probably done the work.
    const ours = this.#deps.document.self < peer;
    const known = this.#peers.get(peer);
    if (known !== undefined) known.notBefore = Number.NEGATIVE_INFINITY;
    this.#scheduleExchange(peer, ours ? 0 : this.#options.spreadMs + this.#jitter(1));
  }

  /** Discards all sync state for the peer. */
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

  /** Whether each of these members is connected, and last reported the same document heads as this node has. */
  isEqualOn(members: readonly PeerId[]): boolean {
    const heads = this.#deps.document.heads();
    return members.every((id) => sameHeads(this.#peers.get(id)?.heads, heads));
  }

  #recordHeads(from: PeerId, heads: readonly string[]): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    peer.heads = heads;
    // If the last sync failed because the peer was still in an earlier document epoch, the peer's new heads suggest
    // that it has caught up. Retry without waiting for the backoff.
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

  /**
   * Chooses the peers to sync with. The previously chosen peers (`before`) are kept if enough of them are still
   * connected.
   */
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

  /** Schedules an exchange after `wait` milliseconds, unless one is already scheduled sooner. */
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
