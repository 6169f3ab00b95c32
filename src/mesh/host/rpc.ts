import type { Connection, Stream } from "@libp2p/interface";
import type { Logger } from "pino";
import { z } from "zod";
import { type ErrorCode, errorCodes } from "#errors/codes.ts";
import { isMicrocephError, MicrocephError, messageOf, type OwnAdvice } from "#errors/microceph-error.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import { type Deadline, withDeadline } from "#process/deadline.ts";
import { meshProtocol } from "#version/protocol.ts";
import { type JsonFrames, jsonFrames } from "./frames.ts";
import { type FramedStream, IdleStreams, streamIdleTimeoutMs } from "./idle-streams.ts";

export const rpcProtocol = `/microceph/rpc/${meshProtocol}`;
/** The maximum size of a request or reply, in bytes of JSON. */
export const maxRpcFrameBytes = 4 * 1024 * 1024;
/** The timeout for receiving a whole request. It allows for 4 MiB at about 3 Mbit/s. */
const receiveTimeoutMs = 10_000;
const maxHandlingMs = 600_000;

/** Handles one request from a member. The signal aborts when the caller gives up or this host stops. */
export type RpcHandler = (from: PeerId, body: Json, signal: AbortSignal) => Promise<Json>;

export interface RequestOptions extends Deadline {
  /**
   * Set this if it is harmless for the member to execute the request after the caller has given up, as with a query.
   * The request may then be sent on an idle stream that an earlier request has left open. Without this option, the
   * request is sent only after the member has accepted a new stream. That keeps the request from being queued for an
   * unresponsive member, which could execute it much later.
   */
  readonly mayArriveLate?: boolean;
}

const requestSchema = z.looseObject({
  v: z.literal(1),
  method: z.string().min(1).max(128),
  deadlineMs: z.number().positive(),
  body: z.custom<Json>((value) => value !== undefined),
  /** The caller wants to reuse this stream. The server agrees by setting `keep` in its reply. */
  keep: z.boolean().optional(),
});
type Request = z.infer<typeof requestSchema>;
type Reply = { [key: string]: Json };
const errorSchema = z.looseObject({
  code: z.string().max(64),
  message: z.string().max(8192),
  data: z.record(z.string(), z.unknown()).optional(),
  own: z.custom<OwnAdvice>().optional(),
});
const replySchema = z.union([
  z.looseObject({ v: z.literal(1), error: errorSchema }),
  z.looseObject({ v: z.literal(1), body: z.custom<Json>((value) => value !== undefined) }),
]);

export interface RpcDeps {
  /** The connection to use for a peer. */
  readonly connectionTo: (peer: PeerId) => Connection | undefined;
  readonly log: Logger;
}

/** Sends requests to members and serves their requests. A stream carries one request at a time. */
export class Rpc {
  readonly #deps: RpcDeps;
  readonly #handlers = new Map<string, RpcHandler>();
  readonly #serving = new Set<Promise<void>>();
  readonly #idle = new IdleStreams();
  readonly #stopped = new AbortController();
  readonly #counters = { asked: 0, askedFailed: 0, served: 0, servedFailed: 0 };

  constructor(deps: RpcDeps) {
    this.#deps = deps;
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.allSettled(this.#serving);
  }

  /** The numbers of requests sent (`asked`) and served since startup, and how many of each failed. */
  counters(): Readonly<Record<"asked" | "askedFailed" | "served" | "servedFailed", number>> {
    return { ...this.#counters };
  }

  handle(method: string, handler: RpcHandler): void {
    if (this.#handlers.has(method)) throw new TypeError(`the method ${method} has a handler already`);
    this.#handlers.set(method, handler);
  }

  /**
   * @throws PEER_UNREACHABLE (not connected, or the connection was lost, so the request may have been executed),
   *   DEADLINE_EXCEEDED, CANCELLED, or the error that the remote handler threw
   */
  async request(peer: PeerId, method: string, body: Json, options: RequestOptions): Promise<Json> {
    this.#counters.asked += 1;
    try {
      return await this.#send(peer, method, body, options);
    } catch (error) {
      this.#counters.askedFailed += 1;
      throw error;
    }
  }

  async #send(peer: PeerId, method: string, body: Json, options: RequestOptions): Promise<Json> {
    const { deadlineMs, mayArriveLate: keep = false } = options;
    const what = `${method} to ${peer}`;
    const connection = this.#deps.connectionTo(peer);
    if (connection === undefined) {
      throw new MicrocephError("PEER_UNREACHABLE", `${what}: not connected`, {
        data: { peer, method, sent: false },
      });
    }
    let framed = keep ? this.#idle.take(connection) : undefined;
    try {
      return await withDeadline(options, what, async (signal) => {
        framed ??= await openStream(connection, signal);
        await framed.frames.write({ v: 1, method, deadlineMs, body, ...(keep && { keep }) }, signal);
        const reply = await framed.frames.read(signal);
        if (keep && fieldsOf(reply).keep === true) {
          this.#idle.keep(connection, framed);
          framed = undefined;
        } else await framed.stream.close({ signal });
        return unwrapReply(reply);
      });
    } catch (error) {
      framed?.stream.abort(error instanceof Error ? error : new Error(String(error)));
      if (isMicrocephError(error) || error instanceof RangeError) throw error;
      throw new MicrocephError("PEER_UNREACHABLE", `${what}: ${messageOf(error)}`, {
        data: { peer, method },
        cause: error,
      });
    }
  }

  /** Handles a relayed request as if its author had sent it directly. Errors are encoded in the reply. */
  serveFor(author: PeerId, method: string, body: Json, deadline: Deadline): Promise<Json> {
    this.#counters.served += 1;
    return this.#answer(author, method, body, deadline);
  }

  /** Handles an incoming RPC stream. */
  accept(stream: Stream, connection: Connection): void {
    const from = peerId(connection.remotePeer.toString());
    const work = this.#serve(stream, from).catch((error: unknown) => {
      this.#deps.log.debug({ peer: from, error: messageOf(error) }, "dropped a request from another member");
      stream.abort(error instanceof Error ? error : new Error(String(error)));
    });
    this.#serving.add(work);
    void work.finally(() => this.#serving.delete(work));
  }

  async #serve(stream: Stream, from: PeerId): Promise<void> {
    const gone = new AbortController();
    stream.addEventListener("close", () => gone.abort(), { once: true });
    const stop = (): void => gone.abort();
    this.#stopped.signal.addEventListener("abort", stop, { once: true });
    if (this.#stopped.signal.aborted) gone.abort();
    const { signal } = gone;
    try {
      const frames = jsonFrames(stream, maxRpcFrameBytes);
      let next = await readRequest(frames, { deadlineMs: receiveTimeoutMs, signal });
      for (;;) {
        await this.#reply(from, next, frames, signal);
        if (!next.keep) break;
        try {
          next = await readRequest(frames, { deadlineMs: streamIdleTimeoutMs + receiveTimeoutMs, signal });
        } catch (error) {
          // The client resets an idle stream when it has no further requests. A read that fails for this reason is not
          // an error.
          if (stream.status !== "open") return;
          throw error;
        }
      }
      await withDeadline({ deadlineMs: receiveTimeoutMs, signal }, "reply", (within) =>
        stream.close({ signal: within }),
      );
    } finally {
      this.#stopped.signal.removeEventListener("abort", stop);
    }
  }

  async #reply(from: PeerId, request: Request, frames: JsonFrames, signal: AbortSignal): Promise<void> {
    const { method, body, keep } = request;
    const deadlineMs = Math.min(request.deadlineMs, maxHandlingMs);
    this.#counters.served += 1;
    const reply = await this.#answer(from, method, body, { deadlineMs, signal });
    await withDeadline({ deadlineMs: receiveTimeoutMs, signal }, "reply", async (within) => {
      try {
        await frames.write({ ...reply, ...(keep && { keep }) }, within);
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        this.#deps.log.error({ peer: from, method }, "a reply to another member is too large to be sent");
        await frames.write({ ...errorFrame(error), ...(keep && { keep }) }, within);
      }
    });
  }

  async #answer(from: PeerId, method: string, body: Json, deadline: Deadline): Promise<Reply> {
    try {
      const handler = this.#handlers.get(method);
      if (handler === undefined) {
        throw new MicrocephError("UNSUPPORTED_BY_PEER", `this member does not support ${method}`, {
          data: { method },
        });
      }
      const reply = await withDeadline(deadline, method, (signal) => handler(from, body, signal));
      return { v: 1, body: reply ?? null };
    } catch (error) {
      this.#counters.servedFailed += 1;
      if (!isMicrocephError(error)) {
        this.#deps.log.warn(
          { peer: from, method, error: messageOf(error) },
          "a request from another member failed",
        );
      }
      return errorFrame(error);
    }
  }
}

async function openStream(connection: Connection, signal: AbortSignal): Promise<FramedStream> {
  const stream = await connection.newStream(rpcProtocol, { signal });
  return { stream, frames: jsonFrames(stream, maxRpcFrameBytes) };
}

function readRequest(frames: JsonFrames, deadline: Deadline): Promise<Request> {
  return withDeadline(deadline, "request", async (signal) => requestSchema.parse(await frames.read(signal)));
}

/** Returns the body of a reply, or throws the error that the reply contains. */
export function unwrapReply(value: unknown): Json {
  const reply = replySchema.parse(value);
  if ("error" in reply) throw remoteError(reply.error as z.infer<typeof errorSchema>);
  return reply.body as Json;
}

/** Encodes an error's code, message, data and remedies. Its cause and stack are not sent. */
function errorFrame(error: unknown): Reply {
  const code: ErrorCode = isMicrocephError(error) ? error.code : "INTERNAL";
  const message = messageOf(error).slice(0, 4096);
  const data = isMicrocephError(error) ? jsonOrNothing(error.data) : undefined;
  const own = isMicrocephError(error) && error.ownAdvice.advice ? jsonOrNothing(error.ownAdvice) : undefined;
  return {
    v: 1,
    error: { code, message, ...(data !== undefined && { data }), ...(own !== undefined && { own }) },
  };
}

function jsonOrNothing(data: unknown): Json | undefined {
  try {
    const text = JSON.stringify(data);
    return text.length <= 256 * 1024 ? (JSON.parse(text) as Json) : undefined;
  } catch {
    return undefined;
  }
}

function remoteError(error: z.infer<typeof errorSchema>): MicrocephError {
  const known = Object.hasOwn(errorCodes, error.code);
  // An unknown code comes from a later version. Report it as INTERNAL, and keep its message for the user.
  const code = known ? (error.code as ErrorCode) : "INTERNAL";
  const data = { ...error.data, ...(known ? {} : { code: error.code }) };
  return new MicrocephError(code, error.message, { data, hint: error.own?.hint, advice: error.own?.advice });
}
