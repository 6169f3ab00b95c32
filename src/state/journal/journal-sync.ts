import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { JournalCopy, TakeResult } from "./journal-copy.ts";
import { compareNumbers } from "./numbers.ts";
import { hashOf, parseRecord } from "./record.ts";
import type { DecisionNumber } from "./types.ts";

export interface JournalSyncOptions {
  /** The interval at which this node asks a random member for new records, in case the gossip about them was lost. */
  readonly everyMs?: number;
}

export interface JournalSyncDeps {
  readonly copy: JournalCopy;
  /** Sends a request to a member, which answers it with `JournalSync.handle`. */
  readonly request: (peer: PeerId, body: Json, signal: AbortSignal) => Promise<Json>;
  readonly connected: () => readonly PeerId[];
  /**
   * Whether this node knows the member as a voter. Once the cluster has a successor key, records from a non-voter are
   * accepted only with a seal.
   */
  readonly isVoter: (peer: PeerId) => boolean;
  /**
   * Whether this node is a voter. Default: false. A voter gossips the number of its newest journal record even if it
   * pulled that record from another member. In a large cluster, some members are linked to only this one voter, and
   * rely on its announcements.
   */
  readonly votes?: () => boolean;
  /**
   * Gossips the decision number of this node's newest record to all members, so that they pull the records that they
   * lack.
   */
  readonly publishHead: (head: DecisionNumber) => void;
  /** Uniform in [0, 1). Default: Math.random. */
  readonly random?: () => number;
  readonly log: Logger;
}

const defaultEveryMs = 30_000;
/**
 * The maximum number of records in a reply, and the length in characters at which a reply ends early. An RPC frame
 * holds 4 MiB.
 */
export const maxRecordsPerReply = 200;
const maxReplyLength = 1_000_000;
/**
 * A record without a seal from a non-voter is accepted only together with a later sealed record, so replies are
 * buffered until such a record arrives. These are the maximum numbers of buffered replies. `first` applies while this
 * node's copy of the journal is empty, because a new member may have to buffer the whole journal. `later` applies
 * otherwise.
 */
const maxBufferedReplies = { first: 256, later: 32 };

const count = z.int().min(0).max(Number.MAX_SAFE_INTEGER);
const numberSchema = z.object({ generation: count, revision: count });
const pullSchema = z.object({ after: count, hash: z.string().max(64), limit: count });
export const pullReplySchema = z.object({
  head: numberSchema.nullable(),
  /**
   * True if the two copies of the journal have diverged: at the revision that the request names in `after`, the
   * responder has a different record than the requester.
   */
  diverged: z.boolean(),
  records: z.array(z.unknown()).max(maxRecordsPerReply),
});

/**
 * Updates the copy of the journal from other members: after a hint, on a new connection, and periodically. The copy
 * verifies every record, so any member can be asked.
 */
export class JournalSync {
  readonly #options: JournalSyncOptions;
  readonly #deps: JournalSyncDeps;
  /**
   * The members from which this node is about to pull journal records. Each member maps to the number of the record
   * that it announced. The pull is skipped if this node gets that record from elsewhere first. If a member maps to
   * null, the pull is never skipped.
   */
  readonly #pullQueue = new Map<PeerId, DecisionNumber | null>();
  readonly #heardFrom = new Set<PeerId>();
  #stop = new AbortController();
  #worker: Promise<void> | null = null;
  #timer: NodeJS.Timeout | null = null;
  #pulling = false;
  #heard = 0;
  #unsubscribe: () => void = () => undefined;

  constructor(options: JournalSyncOptions, deps: JournalSyncDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  start(): void {
    this.#stop = new AbortController();
    // Gossip the number of the newest record whenever the copy of the journal grows. A non-voter skips that for records
    // that it pulled from another member, because other members have already announced them. A voter announces pulled
    // records too. It may pull a record before its own etcd delivers it, and the delivery by etcd then triggers no
    // further announcement.
    this.#unsubscribe = this.#deps.copy.on("change", (head) => {
      if (!this.#pulling || this.#deps.votes?.()) this.#deps.publishHead(head);
    });
    this.#timer = setInterval(() => this.#pullFromRandomPeer(), this.#options.everyMs ?? defaultEveryMs);
    this.#timer.unref();
    for (const peer of this.#deps.connected()) this.ask(peer);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#unsubscribe();
    if (this.#timer) clearInterval(this.#timer);
    await this.#worker;
  }

  /** Answers another member's pull request. Throws ZodError for an invalid request. */
  handle(_from: PeerId, body: Json): Json {
    const { after, hash, limit } = pullSchema.parse(body);
    const { copy } = this.#deps;
    const head = copy.head();
    const known = copy.hashAt(after);
    const diverged = after > 0 && known !== "" && known !== hash;
    const records: Json[] = [];
    let size = 0;
    for (const record of diverged ? [] : copy.records(after, Math.min(limit, maxRecordsPerReply))) {
      size += JSON.stringify(record).length;
      if (size > maxReplyLength && records.length > 0) break;
      records.push(record as unknown as Json);
    }
    return { head: head && { ...head }, diverged, records };
  }

  /**
   * Handles the gossip in which a member announces the number of its newest record, and pulls the record if this node
   * lacks it. An invalid message is ignored.
   */
  onHead(from: PeerId, hint: Json): void {
    const parsed = numberSchema.safeParse(hint);
    if (!parsed.success) return;
    this.#heard = Math.max(this.#heard, parsed.data.revision);
    if (!this.#has(parsed.data)) this.#enqueue(from, parsed.data);
  }

  /** The highest journal revision that any member has announced by gossip. */
  get heard(): number {
    return this.#heard;
  }

  /** Whether a pull from this member has completed since startup. */
  hasHeard(peer: PeerId): boolean {
    return this.#heardFrom.has(peer);
  }

  /**
   * Pulls records from the peer immediately, bypassing the queue, unless this node already has the record `number`. The
   * caller must check afterwards whether that record has arrived. Throws if the request fails.
   */
  async reach(peer: PeerId, number: DecisionNumber, signal: AbortSignal): Promise<void> {
    if (this.#has(number)) return;
    await this.#pull(peer, AbortSignal.any([signal, this.#stop.signal]));
  }

  /** Queues a pull from a connected member. Call it for a new connection, or if there may be new decisions. */
  ask(peer: PeerId): void {
    this.#enqueue(peer, null);
  }

  #has(number: DecisionNumber): boolean {
    const head = this.#deps.copy.head();
    return head !== null && compareNumbers(head, number) >= 0;
  }

  #enqueue(peer: PeerId, hinted: DecisionNumber | null): void {
    if (this.#stop.signal.aborted) return;
    const before = this.#pullQueue.get(peer);
    const stays = before === null || (before && hinted && compareNumbers(before, hinted) > 0);
    if (!stays) this.#pullQueue.set(peer, hinted);
    this.#worker ??= this.#work(this.#stop.signal).finally(() => {
      this.#worker = null;
      // A pull may have been queued just as the worker finished.
      const [next] = this.#pullQueue;
      if (next !== undefined) this.#enqueue(...next);
    });
  }

  #pullFromRandomPeer(): void {
    const peers = this.#deps.connected();
    const peer = peers[Math.floor((this.#deps.random ?? Math.random)() * peers.length)];
    if (peer !== undefined) this.ask(peer);
  }

  async #work(signal: AbortSignal): Promise<void> {
    for (const [peer, hinted] of this.#pullQueue) {
      this.#pullQueue.delete(peer);
      if (signal.aborted) {
        this.#pullQueue.clear();
        return;
      }
      // Skip the pull if the announced record has arrived in the meantime, from an earlier pull or from the local etcd.
      if (hinted !== null && this.#has(hinted)) continue;
      try {
        await this.#pull(peer, signal);
        this.#heardFrom.add(peer);
      } catch (error) {
        this.#deps.log.debug(
          { peer, error: messageOf(error) },
          "could not fetch the cluster's decisions from another member",
        );
      }
    }
  }

  async #pull(peer: PeerId, signal: AbortSignal): Promise<void> {
    const { copy, request } = this.#deps;
    let after = copy.head()?.revision ?? 0;
    let fromStart = after === 0;
    let buffered: (readonly unknown[])[] = [];
    while (!signal.aborted) {
      const pullRequest = {
        after,
        hash: hashOfLast(buffered.at(-1)) ?? copy.hashAt(after),
        limit: maxRecordsPerReply,
      };
      const { diverged, head, records } = pullReplySchema.parse(await request(peer, pullRequest, signal));
      if (records.length === 0 && buffered.length > 0) return this.#pullFromVoter(peer);
      const own = copy.head();
      const recovered = records.length === 0 && head && own && compareNumbers(head, own) > 0;
      if (diverged || recovered) {
        // The two copies of the journal have different histories, because one of the members has missed a recovery.
        // Pull again from the first record to find where the histories diverge.
        if (fromStart) return;
        fromStart = true;
        after = 0;
        buffered = [];
        continue;
      }
      if (records.length === 0) return;
      const before = copy.head()?.revision ?? 0;
      const isProof = buffered.length === 0 || records.some((record) => copy.mayVouch(record));
      const { taken, unsealed } = isProof ? this.#take([...buffered.flat(), ...records], peer) : nothingNew;
      if (
        unsealed &&
        taken === 0 &&
        buffered.length < (copy.head() ? maxBufferedReplies.later : maxBufferedReplies.first)
      ) {
        buffered.push(records);
        after += records.length;
        continue;
      }
      buffered = [];
      if (taken > 0 && head !== null && this.#has(head)) return;
      const now = copy.head()?.revision ?? 0;
      const last = after + records.length;
      // If this node's newest revision is unchanged, the reply contained only records that this node already had.
      // Continue after those records, to reach the point where the two histories diverge.
      const next = now !== before ? now : last;
      if (next <= after || (now === before && last > now)) return;
      after = next;
    }
  }

  /**
   * Queues a pull from a voter other than `asked`. This is needed if `asked` sent unsealed records, which could be
   * forged unless they come from a voter.
   */
  #pullFromVoter(asked: PeerId): void {
    const { connected, isVoter } = this.#deps;
    const voter = connected().find((peer) => peer !== asked && isVoter(peer));
    if (voter !== undefined) this.ask(voter);
  }

  #take(records: readonly unknown[], from: PeerId): TakeResult {
    this.#pulling = true;
    try {
      return this.#deps.copy.take(records, { fromVoter: this.#deps.isVoter(from) });
    } finally {
      this.#pulling = false;
    }
  }
}

const nothingNew: TakeResult = { taken: 0, unsealed: true };

function hashOfLast(records: readonly unknown[] | undefined): string | null {
  const last = parseRecord(records?.at(-1));
  return last === undefined ? null : hashOf(last);
}
