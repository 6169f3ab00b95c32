import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { JournalCopy, TakeResult } from "./journal-copy.ts";
import { compareNumbers } from "./numbers.ts";
import { hashOf, parseRecord } from "./record.ts";
import type { DecisionNumber } from "./types.ts";

export interface JournalSyncOptions {
  /** Milliseconds between questions to a member at random, against lost hints. */
  readonly everyMs?: number;
}

export interface JournalSyncDeps {
  readonly copy: JournalCopy;
  /** Ask a member; ends in its `handle`. */
  readonly request: (peer: PeerId, body: Json, signal: AbortSignal) => Promise<Json>;
  readonly connected: () => readonly PeerId[];
  /** Whether a member votes, as far as is known here: from others only records count that are vouched for. */
  readonly isVoter: (peer: PeerId) => boolean;
  /** Whether this member votes: of many members some listen to no other voter. Default: no. */
  readonly votes?: () => boolean;
  /** Tell all members, as a hint, how far this copy is. */
  readonly publishHead: (head: DecisionNumber) => void;
  /** Uniform in [0, 1). Default: Math.random. */
  readonly random?: () => number;
  readonly log: Logger;
}

const defaultEveryMs = 30_000;
/** Most records in a reply, and the size in characters after which a reply ends early; a message holds 4 MiB. */
export const maxRecordsPerReply = 200;
const maxReplyLength = 1_000_000;
/** Replies that are kept until a later record vouches for what is in them; a new member may need the whole journal. */
const maxBufferedReplies = { first: 256, later: 32 };

const count = z.int().min(0).max(Number.MAX_SAFE_INTEGER);
const numberSchema = z.object({ generation: count, revision: count });
const pullSchema = z.object({ after: count, hash: z.string().max(64), limit: count });
export const pullReplySchema = z.object({
  head: numberSchema.nullable(),
  /** The answerer has another record at `after`. */
  diverged: z.boolean(),
  records: z.array(z.unknown()).max(maxRecordsPerReply),
});

/**
 * Brings the copy of the journal up to that of any other member: on a hint, on a new connection and now and
 * then. What arrives is checked by the copy, so it does not matter whom we ask.
 */
export class JournalSync {
  readonly #options: JournalSyncOptions;
  readonly #deps: JournalSyncDeps;
  /** Who is to be asked, and the record that its hint told of; null: in any case. */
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
    // What was pulled is known elsewhere; what came from etcd, or from ourselves, is news. A voter's pull may overtake
    // its etcd, whose record is no change then.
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

  /** Answer another member's question. Throws ZodError for what is none. */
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

  /** A member says how far its copy is. Anything else is dropped. */
  onHead(from: PeerId, hint: Json): void {
    const parsed = numberSchema.safeParse(hint);
    if (!parsed.success) return;
    this.#heard = Math.max(this.#heard, parsed.data.revision);
    if (!this.#has(parsed.data)) this.#enqueue(from, parsed.data);
  }

  /** Highest revision that a member has told of. */
  get heard(): number {
    return this.#heard;
  }

  /** Whether all that a member knew was pulled from it at least once since the start. */
  hasHeard(peer: PeerId): boolean {
    return this.#heardFrom.has(peer);
  }

  /**
   * Have the copy reach a record that this member must have, without waiting for others that are being asked. It may
   * not be there all the same. Throws as the request does.
   */
  async reach(peer: PeerId, number: DecisionNumber, signal: AbortSignal): Promise<void> {
    if (this.#has(number)) return;
    await this.#pull(peer, AbortSignal.any([signal, this.#stop.signal]));
  }

  /** Pull what a connected member knows: it is new here, or there is a reason to think that something was decided. */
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
      // Asked for in the last moment.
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
      // It has come meanwhile, with an earlier pull or from the own etcd.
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
        // One of the two copies misses a recovery: look for the common beginning, from the start.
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
      // Behind the head: these are records we have too, on the way to where the copies part.
      const next = now !== before ? now : last;
      if (next <= after || (now === before && last > now)) return;
      after = next;
    }
  }

  /** What a member that does not vote has cannot be told from a forgery yet. */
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
