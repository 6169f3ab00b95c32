import { peerIdFromString } from "@libp2p/peer-id";
import { z } from "zod";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import { canonicalJson } from "../../ids/canonical-json.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { NodeIdentity } from "../identity/node-identity.ts";
import { maxRelays } from "../overlay/routes.ts";
import type { Deadline } from "./deadline.ts";
import { cacheIdOf, nonceFor, ReplayCache, unknownCacheId } from "./replay-cache.ts";
import type { RpcHandler } from "./rpc.ts";

/** The method by which a member hands on a request that is not for itself. */
export const relayMethod = "mesh.relay";
const requestDomain = "microceph relayed request 1";
const replyDomain = "microceph relayed reply 1";

export interface RelayLimits {
  /** Requests that are carried for others at the same time: each may be as large as a frame. */
  readonly carried: number;
  /** Of these, for the same neighbour. */
  readonly carriedPerPeer: number;
  /** Requests that are remembered under one id, so that none is carried out a second time. */
  readonly remembered: number;
  /** Ways that are tried, one after the other. */
  readonly routes: number;
}

/** How often a target may have started anew while it is asked. */
const maxAttempts = 3;
const defaultLimits: RelayLimits = { carried: 64, carriedPerPeer: 16, remembered: 16_384, routes: 3 };

const peer = z.custom<PeerId>(isPeerId, "not a PeerId");
const json = z.custom<Json>((value) => value !== undefined);
const signature = z.string().max(128);
const requestSchema = z.looseObject({
  author: peer,
  target: peer,
  /** Members that still have to carry it, in order. */
  via: z.array(peer).max(maxRelays - 1),
  method: z.string().min(1).max(128),
  body: json,
  nonce: z.uuid(),
  deadlineMs: z.number().positive().max(600_000),
  /** By the author, base64, over everything but the way and the time. */
  signature,
});
const replySchema = z.looseObject({
  reply: json,
  /** By the target, base64, over the reply and the nonce of the request. */
  signature,
});
/** Signed by a target as its reply: the request is for a memory that it does not have, and was not begun. */
const expiredCacheSchema = z.looseObject({
  error: z.looseObject({ data: z.looseObject({ relayMemory: z.string().regex(/^[0-9a-f]{12}$/) }) }),
});
type Request = z.infer<typeof requestSchema>;
type SignedFields = Pick<Request, "author" | "target" | "method" | "body" | "nonce">;

export interface RelayDeps {
  readonly identity: NodeIdentity;
  /** Ask a member that is connected. */
  readonly ask: (peer: PeerId, method: string, body: Json, deadline: Deadline) => Promise<Json>;
  /** Answer a request as if it had come from its author over a link of its own; errors are part of the reply. */
  readonly serve: (author: PeerId, method: string, body: Json, deadline: Deadline) => Promise<Json>;
  /** What is in such a reply; throws the error that is. */
  readonly open: (reply: Json) => Json;
  readonly admits: (peer: PeerId) => boolean;
  /** Whether requests of this member name the memory that they are for; it runs an earlier version when they do not. */
  readonly sendsCacheId: (author: PeerId) => boolean;
  readonly isConnected: (peer: PeerId) => boolean;
  /** Ways to a member without a link, best first: the members that carry a request, in order. */
  readonly routes: (target: PeerId, most: number) => PeerId[][];
}

/**
 * Requests to members without a link of their own, carried by one or two others. The author signs what is asked
 * and the target what it answers, so whoever carries them can neither change them nor speak in another's name; it
 * can read them, being a member. The way is named in full and gets shorter, so a request cannot go in circles.
 */
export class Relay {
  readonly #deps: RelayDeps;
  readonly #limits: RelayLimits;
  readonly #replayCache: ReplayCache;
  /** The memory of each target that was asked. */
  readonly #targetCacheIds = new Map<PeerId, string>();
  readonly #forwarding = new Map<PeerId, number>();
  readonly #counters = { carried: 0, refused: 0 };

  constructor(deps: RelayDeps, limits: Partial<RelayLimits> = {}) {
    this.#deps = deps;
    this.#limits = { ...defaultLimits, ...limits };
    this.#replayCache = new ReplayCache(this.#limits.remembered);
  }

  /** Requests that were carried for others, and those that were refused, since the start. */
  counters(): Readonly<Record<"carried" | "refused", number>> {
    return { ...this.#counters };
  }

  /** Whether there is a way to a member that has no link. */
  reaches(target: PeerId): boolean {
    return this.#deps.routes(target, 1).length > 0;
  }

  /**
   * Throws as a direct request does. Another way is tried when one says that it carried nothing to the target.
   * Should that be a lie, the target knows the request by its nonce, and does not carry it out twice.
   */
  async request(target: PeerId, method: string, body: Json, deadline: Deadline): Promise<Json> {
    const endsAt = performance.now() + deadline.deadlineMs;
    for (let tries = 1; ; tries += 1) {
      const reply = await this.#send(target, method, body, { ...deadline, endsAt });
      const cacheId = expiredCacheSchema.safeParse(reply).data?.error.data.relayMemory;
      // It has started anew, or was never asked by this node.
      if (cacheId === undefined || tries === maxAttempts) return this.#deps.open(reply);
      this.#targetCacheIds.set(target, cacheId);
    }
  }

  /** The target's own reply. */
  async #send(
    target: PeerId,
    method: string,
    body: Json,
    { endsAt, ...deadline }: Deadline & { readonly endsAt: number },
  ): Promise<Json> {
    const routes = this.#deps.routes(target, this.#limits.routes);
    const nonce = nonceFor(this.#targetCacheIds.get(target) ?? unknownCacheId);
    const fields = { author: this.#deps.identity.peerId, target, method, body, nonce };
    const signed = { ...fields, signature: await this.#sign(requestBytes(fields)) };
    let failure: unknown = unreachable(`${method} to ${target}: no route to the member`, {
      peer: target,
      method,
    });
    for (const [first, ...via] of routes) {
      const deadlineMs = endsAt - performance.now();
      if (first === undefined || deadlineMs <= 0) break;
      let reply: Json;
      try {
        reply = await this.#deps.ask(
          first,
          relayMethod,
          { ...signed, via, deadlineMs },
          { ...deadline, deadlineMs },
        );
      } catch (error) {
        failure = toRelayError(error, fields);
        if (!wasNotForwarded(error)) break;
        continue;
      }
      return this.#verified(fields, reply);
    }
    throw failure;
  }

  /** Handler of `relayMethod`. */
  readonly handle: RpcHandler = async (from, value, signal) => {
    const request = requestSchema.safeParse(value);
    if (!request.success) return this.#refuse("it cannot be read");
    const { target, author } = request.data;
    if (!this.#deps.admits(author) || author === this.#deps.identity.peerId) {
      return this.#refuse("its sender is not another member of the cluster");
    }
    return target === this.#deps.identity.peerId
      ? this.#answer(request.data, signal)
      : this.#forward(from, request.data, signal);
  };

  async #answer(request: Request, signal: AbortSignal): Promise<Json> {
    const { author, method, body, nonce, deadlineMs } = request;
    if (method === relayMethod) return this.#refuse("it contains another relayed request");
    if (!(await isSigned(author, () => requestBytes(request), request.signature))) {
      return this.#refuse("its signature is invalid");
    }
    if (cacheIdOf(nonce) === null && this.#deps.sendsCacheId(author)) {
      return this.#refuse("it has an old format that its sender no longer uses");
    }
    const taken = this.#replayCache.take(nonce);
    if (taken === "known") return this.#refuse("it is a duplicate");
    const reply =
      taken === "new"
        ? await this.#deps.serve(author, method, body, { deadlineMs, signal })
        : expiredCacheReply(this.#replayCache.id);
    return { reply, signature: await this.#sign(replyBytes(nonce, reply)) };
  }

  async #forward(from: PeerId, request: Request, signal: AbortSignal): Promise<Json> {
    const [next = request.target, ...via] = request.via;
    const { deadlineMs, author } = request;
    if (next === from || next === author || next === this.#deps.identity.peerId) {
      return this.#refuse("its route contains a loop");
    }
    if (!this.#deps.admits(next) || !this.#deps.isConnected(next))
      throw notForwarded("the next hop is not connected");
    const all = [...this.#forwarding.values()].reduce((sum, count) => sum + count, 0);
    const mine = this.#forwarding.get(from) ?? 0;
    if (all >= this.#limits.carried || mine >= this.#limits.carriedPerPeer)
      throw notForwarded("too many requests are being relayed");
    this.#forwarding.set(from, mine + 1);
    this.#counters.carried += 1;
    try {
      return await this.#deps.ask(next, relayMethod, { ...request, via } as unknown as Json, {
        deadlineMs,
        signal,
      });
    } finally {
      const left = (this.#forwarding.get(from) ?? 1) - 1;
      if (left > 0) this.#forwarding.set(from, left);
      else this.#forwarding.delete(from);
    }
  }

  async #verified({ target, method, nonce }: SignedFields, value: Json): Promise<Json> {
    const parsed = replySchema.safeParse(value);
    const isGenuine = async ({ reply, signature }: z.infer<typeof replySchema>): Promise<boolean> =>
      isSigned(target, () => replyBytes(nonce, reply), signature);
    if (!parsed.success || !(await isGenuine(parsed.data))) {
      throw unreachable(`${method} to ${target}: the reply did not come from that member`, {
        peer: target,
        method,
      });
    }
    return parsed.data.reply;
  }

  #refuse(why: string): never {
    this.#counters.refused += 1;
    throw new MicrocephError("USAGE", `a relayed request was refused: ${why}`);
  }

  async #sign(bytes: Uint8Array): Promise<string> {
    return Buffer.from(await this.#deps.identity.privateKey.sign(bytes)).toString("base64");
  }
}

function expiredCacheReply(relayMemory: string): Json {
  const message = "a request that was relayed through another member is outdated, and must be sent again";
  return { v: 1, error: { code: "NOT_READY", message, data: { relayMemory } } };
}

async function isSigned(by: PeerId, bytes: () => Uint8Array, signature: string): Promise<boolean> {
  const { publicKey } = peerIdFromString(by);
  if (publicKey === undefined) return false;
  try {
    return await publicKey.verify(bytes(), Buffer.from(signature, "base64"));
  } catch {
    // Too deep to be written again, or no signature at all.
    return false;
  }
}

function requestBytes({ author, target, method, body, nonce }: SignedFields): Uint8Array {
  return Buffer.from(`${requestDomain}\n${canonicalJson({ author, target, method, body, nonce })}`);
}

function replyBytes(nonce: string, reply: Json): Uint8Array {
  return Buffer.from(`${replyDomain}\n${canonicalJson({ nonce, reply })}`);
}

function unreachable(message: string, data: Record<string, unknown>): MicrocephError {
  return new MicrocephError("PEER_UNREACHABLE", message, { data });
}

/** What a relay says for itself, unsigned: it can tell that it did not get through, and nothing else. */
function toRelayError(error: unknown, { target, method }: SignedFields): unknown {
  const transportErrors = ["PEER_UNREACHABLE", "DEADLINE_EXCEEDED", "CANCELLED"] as const;
  if (!isMicrocephError(error) || transportErrors.some((code) => error.code === code)) return error;
  return new MicrocephError("PEER_UNREACHABLE", `${method} to ${target}: ${error.message}`, {
    data: { peer: target, method },
    cause: error,
  });
}

/** Not even begun: another way may be tried. */
function notForwarded(why: string): MicrocephError {
  return unreachable(`a request could not be relayed: ${why}`, { carried: false });
}

function wasNotForwarded(error: unknown): boolean {
  return isMicrocephError(error, "PEER_UNREACHABLE") && error.data.carried === false;
}
