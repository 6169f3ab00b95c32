import { MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import type { DocumentStore } from "./document-store.ts";
import type { SyncSession } from "./durable-document.ts";
import { firstEpoch } from "./initial-change.ts";
import { lackingItems } from "./observation-sync.ts";
import type { Observation } from "./observations.ts";
import { join, type Refusal, type SyncReply, sameHeads, split, syncReply } from "./sync-messages.ts";

/**
 * The result of synchronising the document with one peer. `moved` means that the two copies still differ, because one
 * of them was edited during the exchange. `stuck` means that the copies still differ although no edit explains the
 * difference.
 */
export type Outcome =
  | { readonly state: "equal" | "moved" | "stuck"; readonly theirs: PeerState }
  | { readonly state: "refused"; readonly reason: Refusal };

interface PeerState {
  readonly heads: readonly string[];
  readonly refetching: boolean;
}

type SyncAnswer = SyncReply & { kind: "sync" };

/** An exchange that needs more rounds than this is considered to make no progress. */
const maxRounds = 64;

class Refused extends Error {
  readonly reason: Refusal;
  /** The other member's epoch, if its refusal included one. */
  readonly epoch: number;
  constructor(reason: Refusal, epoch = 0) {
    super(`refused: ${reason}`);
    this.epoch = epoch;
    this.reason = reason;
  }
}

/**
 * The client side of synchronising the document with one peer. Automerge's sync session is reused across exchanges, so
 * that only new changes are negotiated. After any failure the session is dropped, and the next exchange starts a new
 * session.
 */
export class SyncLink {
  readonly #document: DocumentStore;
  readonly #request: (body: Json, signal: AbortSignal) => Promise<Json>;
  readonly #newId: () => string;
  #session:
    | { readonly id: string; readonly epoch: number; readonly sync: SyncSession; n: number }
    | undefined;

  constructor(deps: {
    document: DocumentStore;
    request: (body: Json, signal: AbortSignal) => Promise<Json>;
    newId: () => string;
  }) {
    this.#document = deps.document;
    this.#request = deps.request;
    this.#newId = deps.newId;
  }

  /** Synchronises both documents. Errors of the transport and the store are passed on. */
  async exchange(signal: AbortSignal): Promise<Outcome> {
    try {
      return await this.#exchangeInEpoch(signal).catch(async (error: unknown) => {
        if (!(error instanceof Refused) || error.epoch <= this.#document.epoch) throw error;
        await this.#adoptEpoch(signal);
        return this.#exchangeInEpoch(signal);
      });
    } catch (error) {
      this.#session = undefined;
      if (error instanceof Refused) return { state: "refused", reason: error.reason };
      throw error;
    }
  }

  async #exchangeInEpoch(signal: AbortSignal): Promise<Outcome> {
    const before = this.#document.heads();
    const { epoch } = this.#document;
    const first = await this.#askHeads(signal);
    const ours = this.#document.heads();
    if (sameHeads(first.heads, ours)) return { state: "equal", theirs: first };
    const hasDigest = epoch > firstEpoch;
    const settingsIn = (heads: readonly string[]): readonly string[] =>
      hasDigest ? heads.slice(0, -1) : heads;
    // Exchange the observations first, because a new setting may refer to an observation.
    if (hasDigest && first.heads.at(-1) !== ours.at(-1)) await this.#exchangeObservations(signal);
    const hasSameSettings = sameHeads(settingsIn(first.heads), settingsIn(ours));
    const last = hasSameSettings ? await this.#askHeads(signal) : await this.#runSyncProtocol(signal);
    const after = this.#document.heads();
    if (sameHeads(last.heads, after)) return { state: "equal", theirs: last };
    // The two copies still differ. The outcome `moved` blames that on edits during this sync, and `stuck` means that
    // the sync has failed. Report `moved` only if this node has at least received all changes that the peer had when
    // the sync began. Otherwise a steady stream of edits would hide a sync that makes no progress.
    const moved =
      (!sameHeads(before, after) || !sameHeads(first.heads, last.heads)) &&
      (epoch !== this.#document.epoch || this.#document.hasHeads(settingsIn(first.heads)));
    if (!moved) this.#session = undefined;
    return { state: moved ? "moved" : "stuck", theirs: last };
  }

  async #askHeads(signal: AbortSignal): Promise<PeerState> {
    const reply = await this.#send({ kind: "heads", heads: this.#document.heads() }, signal);
    if (reply.kind !== "heads") throw unexpected(reply);
    return reply;
  }

  /**
   * Exchanges observations until both members have the same digests. Stops after `maxRounds` if the observations keep
   * changing.
   */
  async #exchangeObservations(signal: AbortSignal): Promise<void> {
    const { replica } = this.#document;
    let items: Observation[] = [];
    for (let round = 0; round < maxRounds; round += 1) {
      const digests = replica.observations.digests();
      const reply = await this.#send({ kind: "observations", digests, items }, signal);
      if (reply.kind !== "observations") throw unexpected(reply);
      replica.observe(reply.items);
      if (reply.buckets.length === 0) return;
      items = lackingItems(replica.observations, reply);
    }
  }

  async #adoptEpoch(signal: AbortSignal): Promise<void> {
    const session = this.#newId();
    const reply = await this.#send({ kind: "snapshot", session }, signal);
    if (reply.kind !== "snapshot") throw unexpected(reply);
    await this.#document.replica.adopt(
      reply.epoch,
      join(await this.#fetchRemainingParts(session, reply, signal)),
      signal,
    );
  }

  /** Exchanges sync messages until neither side has any left. */
  async #runSyncProtocol(signal: AbortSignal): Promise<SyncAnswer> {
    const { epoch } = this.#document;
    if (this.#session?.epoch !== epoch)
      this.#session = { id: this.#newId(), epoch, sync: this.#document.session(), n: 0 };
    const session = this.#session;
    let silent = false;
    let answer: SyncAnswer | undefined;
    for (let round = 0; round < maxRounds; round += 1) {
      const message = session.sync.next();
      if (message === null && silent && answer !== undefined) return answer;
      // Send a request even if `message` is null, which happens when Automerge believes that the peer has nothing new.
      // A null message asks the peer for its changes.
      const reply: SyncAnswer = await this.#sendMessage(session, message, signal);
      answer = reply;
      session.n += 1;
      silent = reply.data === null;
      if (silent) continue;
      const parts = await this.#fetchRemainingParts(session.id, reply, signal);
      if (session.sync.receive(join(parts)) === "refused") throw new Refused("damaged");
    }
    throw new MicrocephError(
      "DEADLINE_EXCEEDED",
      "two members' copies of the cluster's shared configuration still differ after they were synchronised",
    );
  }

  async #sendMessage(
    { id: session, n, epoch }: { readonly id: string; readonly n: number; readonly epoch: number },
    message: Uint8Array | null,
    signal: AbortSignal,
  ): Promise<SyncAnswer> {
    const parts = message === null ? [null] : split(message);
    const heads = this.#document.heads();
    for (const [part, data] of parts.entries()) {
      // Send the document epoch in which this sync session began, and not the current epoch. A compaction may start a
      // new epoch between two parts of the message, but the message's changes still belong to the old epoch.
      const body = { kind: "sync", epoch, session, n, part, of: parts.length, data, heads };
      const reply = await this.#send(body, signal);
      if (reply.kind === "sync" && part === parts.length - 1) return reply;
      if (reply.kind !== "part") throw unexpected(reply);
    }
    throw new MicrocephError(
      "INTERNAL",
      "another member did not answer a request to synchronise the cluster's shared configuration",
    );
  }

  async #fetchRemainingParts(
    session: string,
    answer: { readonly of: number; readonly data: string | null },
    signal: AbortSignal,
  ): Promise<string[]> {
    const parts = [answer.data ?? ""];
    for (let part = 1; part < answer.of; part += 1) {
      const reply = await this.#send({ kind: "more", session, part }, signal);
      if (reply.kind !== "more") throw unexpected(reply);
      parts.push(reply.data);
    }
    return parts;
  }

  async #send(body: { [key: string]: Json }, signal: AbortSignal): Promise<SyncReply> {
    const { cluster, epoch } = this.#document;
    const reply = syncReply.safeParse(await this.#request({ v: 1, cluster, epoch, ...body }, signal));
    signal.throwIfAborted();
    if (!reply.success) throw new Refused("request");
    if (reply.data.kind === "refused") throw new Refused(reply.data.reason, reply.data.epoch);
    return reply.data;
  }
}

function unexpected(reply: SyncReply): MicrocephError {
  return new MicrocephError(
    "INTERNAL",
    "another member sent the wrong kind of reply while the cluster's shared configuration was being synchronised",
    {
      data: { kind: reply.kind },
    },
  );
}
