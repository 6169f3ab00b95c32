import { peerIdFromString } from "@libp2p/peer-id";
import { z } from "zod";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { canonicalJson } from "#ids/canonical-json.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Deadline } from "#process/deadline.ts";
import type { NodeIdentity } from "../identity/node-identity.ts";
import { maxRelays } from "../overlay/routes.ts";
import { nonceFor, ReplayCache, unknownCacheId } from "./replay-cache.ts";
import type { RpcHandler } from "./rpc.ts";

/** The RPC method by which a member passes on a request that is addressed to another member. */
export const relayMethod = "mesh.relay";
const requestDomain = "microceph relayed request 1";
const replyDomain = "microceph relayed reply 1";

export interface RelayLimits {
  /** The maximum number of requests that this node forwards concurrently. Each may be as large as a frame. */
  readonly carried: number;
  /** The maximum number of concurrently forwarded requests from one neighbour. */
  readonly carriedPerPeer: number;
  /**
   * The capacity of the cache of nonces that detects replayed requests. After this many nonces, the cache starts an
   * empty set of nonces and takes a new ID (see replay-cache.ts).
   */
  readonly remembered: number;
  /** The maximum number of routes that are tried, one after the other. */
  readonly routes: number;
}

/**
 * The maximum number of attempts per relayed request. Each request names the ID of the target's cache of nonces (see
 * replay-cache.ts). If that ID has changed, for example because the target has restarted, the target rejects the
 * request. The request is then sent again with the new ID.
 */
const maxAttempts = 3;
const defaultLimits: RelayLimits = { carried: 64, carriedPerPeer: 16, remembered: 16_384, routes: 3 };

const peer = z.custom<PeerId>(isPeerId, "not a PeerId");
const json = z.custom<Json>((value) => value !== undefined);
const signature = z.string().max(128);
const requestSchema = z.looseObject({
  author: peer,
  target: peer,
  /** The relays that have yet to forward the request, in order. */
  via: z.array(peer).max(maxRelays - 1),
  method: z.string().min(1).max(128),
  body: json,
  nonce: z.uuid(),
  deadlineMs: z.number().positive().max(600_000),
  /**
   * The signature, in base64, of the member that created the request (`author`). It covers the author, target, method,
   * body and nonce, but not the route or the deadline.
   */
  signature,
});
const replySchema = z.looseObject({
  reply: json,
  /** The target's signature in base64. It covers the reply and the request's nonce. */
  signature,
});
/**
 * The reply with which the target rejects a relayed request without executing it, because the request names the wrong
 * ID for the target's cache of nonces (see replay-cache.ts). `relayMemory` is the current ID of that cache.
 */
const expiredCacheSchema = z.looseObject({
  error: z.looseObject({ data: z.looseObject({ relayMemory: z.string().regex(/^[0-9a-f]{12}$/) }) }),
});
type Request = z.infer<typeof requestSchema>;
type SignedFields = Pick<Request, "author" | "target" | "method" | "body" | "nonce">;

export interface RelayDeps {
  readonly identity: NodeIdentity;
  /** Sends a request to a directly connected member. */
  readonly ask: (peer: PeerId, method: string, body: Json, deadline: Deadline) => Promise<Json>;
  /** Handles a request as if its author had sent it directly. Errors are encoded in the reply. */
  readonly serve: (author: PeerId, method: string, body: Json, deadline: Deadline) => Promise<Json>;
  /** Returns the body of a reply from `serve`, or throws the error that the reply contains. */
  readonly open: (reply: Json) => Json;
  readonly admits: (peer: PeerId) => boolean;
  readonly isConnected: (peer: PeerId) => boolean;
  /** The routes to a member without a direct link, best first. Each route lists its relays in order. */
  readonly routes: (target: PeerId, limit: number) => PeerId[][];
}

/**
 * Sends requests through one or two other members (relays) when there is no direct link to the target. The author signs
 * the request and the target signs the reply, so a relay can neither alter these messages nor impersonate a member. A
 * relay can read the messages, which is acceptable because it is a member. A request cannot loop, because it lists its
 * whole route and each relay removes one hop from the list.
 */
export class Relay {
  readonly #deps: RelayDeps;
  readonly #limits: RelayLimits;
  readonly #replayCache: ReplayCache;
  /** The last known replay cache ID of each target. */
  readonly #targetCacheIds = new Map<PeerId, string>();
  readonly #forwarding = new Map<PeerId, number>();
  readonly #counters = { carried: 0, refused: 0 };

  constructor(deps: RelayDeps, limits: Partial<RelayLimits> = {}) {
    this.#deps = deps;
    this.#limits = { ...defaultLimits, ...limits };
    this.#replayCache = new ReplayCache(this.#limits.remembered);
  }

  /** The numbers of requests that this node has forwarded and refused since startup. */
  counters(): Readonly<Record<"carried" | "refused", number>> {
    return { ...this.#counters };
  }

  /** Whether there is a route through relays to the member. */
  reaches(target: PeerId): boolean {
    return this.#deps.routes(target, 1).length > 0;
  }

  /**
   * Sends a request to `target` through relays, and throws the same errors as a direct request. Another route is tried
   * only if a relay reports that it did not forward the request. Even if the relay did forward the request after all,
   * the target does not execute it twice, because both copies carry the same nonce.
   */
  async request(target: PeerId, method: string, body: Json, deadline: Deadline): Promise<Json> {
    const endsAt = performance.now() + deadline.deadlineMs;
    for (let tries = 1; ; tries += 1) {
      const reply = await this.#send(target, method, body, { ...deadline, endsAt });
      const cacheId = expiredCacheSchema.safeParse(reply).data?.error.data.relayMemory;
      // The target rejects the request and reports the ID of its replay cache if this node sent a wrong ID. That
      // happens at the first request to a target, and after the target has restarted. In that case, retry with the
      // reported ID.
      if (cacheId === undefined || tries === maxAttempts) return this.#deps.open(reply);
      this.#targetCacheIds.set(target, cacheId);
    }
  }

  /** Sends the request, and returns the target's reply after verifying its signature. */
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
    // The signature cannot be verified. Either it is malformed, or the signed message is nested too deeply to be
    // serialised as canonical JSON.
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

/**
 * Converts a relay's error. Such an error is unsigned, so it is trusted only to mean that the request did not get
 * through.
 */
function toRelayError(error: unknown, { target, method }: SignedFields): unknown {
  const transportErrors = ["PEER_UNREACHABLE", "DEADLINE_EXCEEDED", "CANCELLED"] as const;
  if (!isMicrocephError(error) || transportErrors.some((code) => error.code === code)) return error;
  return new MicrocephError("PEER_UNREACHABLE", `${method} to ${target}: ${error.message}`, {
    data: { peer: target, method },
    cause: error,
  });
}

/** The error for a request that was not forwarded at all, so that the author may try another route. */
function notForwarded(why: string): MicrocephError {
  return unreachable(`a request could not be relayed: ${why}`, { carried: false });
}

function wasNotForwarded(error: unknown): boolean {
  return isMicrocephError(error, "PEER_UNREACHABLE") && error.data.carried === false;
}
