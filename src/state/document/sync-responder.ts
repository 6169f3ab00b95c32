import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { TokenBucket } from "#process/token-bucket.ts";
import type { DocumentStore } from "./document-store.ts";
import type { SyncSession } from "./durable-document.ts";
import { differingBuckets } from "./observation-sync.ts";
import { join, type Refusal, type SyncReply, type SyncRequest, split, syncRequest } from "./sync-messages.ts";

/**
 * These rate limits are well above the normal load. A burst of edits causes some tens of requests per second, and each
 * request takes about half a millisecond.
 */
const perPeerLimit = { perSecond: 100, burst: 200 } as const;
const totalLimit = { perSecond: 400, burst: 800 } as const;

interface Inbound {
  readonly id: string;
  readonly epoch: number;
  readonly session: SyncSession;
  next: number;
  inbox: string[];
  outbox: string[];
}

/** Answers the sync requests of other members, synchronously and with one session per member. */
export class SyncResponder {
  readonly #document: DocumentStore;
  readonly #now: () => number;
  readonly #onHeads: (from: PeerId, heads: readonly string[]) => void;
  readonly #onLaterEpoch: (from: PeerId) => void;
  readonly #inbound = new Map<PeerId, Inbound>();
  readonly #buckets = new Map<PeerId, TokenBucket>();
  readonly #all = new TokenBucket(totalLimit);

  constructor(deps: {
    document: DocumentStore;
    now: () => number;
    onHeads: (from: PeerId, heads: readonly string[]) => void;
    onLaterEpoch: (from: PeerId) => void;
  }) {
    this.#onLaterEpoch = deps.onLaterEpoch;
    this.#document = deps.document;
    this.#now = deps.now;
    this.#onHeads = deps.onHeads;
  }

  /** Throws only errors of the store (DISK_FULL). Any other problem is answered with a refusal. */
  handle(from: PeerId, body: Json): SyncReply {
    const bucket = this.#buckets.getOrInsertComputed(from, () => new TokenBucket(perPeerLimit));
    if (!bucket.take(this.#now()) || !this.#all.take(this.#now())) return this.#refuse("busy");
    const parsed = syncRequest.safeParse(body);
    if (!parsed.success) return this.#refuse("request");
    const request = parsed.data;
    if (request.cluster !== this.#document.cluster) return this.#refuse("cluster");
    const { epoch } = this.#document;
    if (request.epoch > epoch) this.#onLaterEpoch(from);
    const isForAnyEpoch = request.kind === "snapshot" || request.kind === "more";
    if (request.epoch !== epoch && !isForAnyEpoch) return { ...this.#refuse("epoch"), epoch };
    return this.#answer(from, request);
  }

  /** Discards the session and the rate limit of a peer. */
  forget(peer: PeerId): void {
    this.#inbound.delete(peer);
    this.#buckets.delete(peer);
  }

  peers(): PeerId[] {
    return [...this.#buckets.keys()];
  }

  #answer(from: PeerId, request: SyncRequest): SyncReply {
    switch (request.kind) {
      case "heads":
        this.#onHeads(from, request.heads);
        return { v: 1, kind: "heads", ...this.#ours() };
      case "sync":
        return this.#sync(from, request);
      case "more": {
        const inbound = this.#inbound.get(from);
        const data = inbound?.id === request.session ? inbound.outbox[request.part] : undefined;
        return data === undefined ? this.#refuse("session") : { v: 1, kind: "more", data };
      }
      case "observations": {
        const { replica } = this.#document;
        if (!replica.hasVersions) return this.#refuse("request");
        replica.observe(request.items);
        return { v: 1, kind: "observations", ...differingBuckets(replica.observations, request.digests) };
      }
      case "snapshot": {
        const inbound = this.#open(from, request.session);
        inbound.outbox = split(this.#document.replica.automerge.save());
        const { epoch, outbox } = inbound;
        return { v: 1, kind: "snapshot", epoch, of: outbox.length, data: outbox[0] ?? "" };
      }
    }
  }

  #sync(from: PeerId, request: SyncRequest & { kind: "sync" }): SyncReply {
    let inbound = this.#inbound.get(from);
    if (inbound?.id !== request.session || inbound.epoch !== request.epoch) {
      if (request.n !== 0 || request.part !== 0) return this.#refuse("session");
      inbound = this.#open(from, request.session);
    }
    if (request.n !== inbound.next || request.part !== inbound.inbox.length || request.part >= request.of) {
      this.#inbound.delete(from);
      return this.#refuse("session");
    }
    if (request.data !== null) inbound.inbox.push(request.data);
    if (request.part < request.of - 1) return { v: 1, kind: "part" };

    const parts = inbound.inbox;
    inbound.inbox = [];
    inbound.next += 1;
    try {
      if (parts.length > 0 && inbound.session.receive(join(parts)) === "refused") {
        this.#inbound.delete(from);
        return this.#refuse("damaged");
      }
      const message = inbound.session.next();
      inbound.outbox = message === null ? [] : split(message);
    } catch (error) {
      this.#inbound.delete(from);
      throw error;
    }
    this.#onHeads(from, request.heads);
    const { outbox } = inbound;
    return { v: 1, kind: "sync", ...this.#ours(), of: Math.max(1, outbox.length), data: outbox[0] ?? null };
  }

  #open(from: PeerId, id: string): Inbound {
    const { epoch } = this.#document;
    const inbound = { id, epoch, session: this.#document.session(), next: 0, inbox: [], outbox: [] };
    this.#inbound.set(from, inbound);
    return inbound;
  }

  #ours(): { heads: string[]; refetching: boolean } {
    return { heads: this.#document.heads(), refetching: this.#document.refetching };
  }

  #refuse(reason: Refusal): SyncReply & { kind: "refused" } {
    return { v: 1, kind: "refused", reason };
  }
}
