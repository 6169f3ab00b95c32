import { Agent, type IncomingMessage } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { openResponse, readBody } from "#process/http-request.ts";
import { readLines } from "#process/read-lines.ts";
import {
  type CallOptions,
  type EtcdApi,
  type EtcdMember,
  type EtcdStatus,
  type Kv,
  type RangeOptions,
  type Transaction,
  type TransactionResult,
  WatchCompacted,
  type WatchEvent,
} from "./etcd-api.ts";
import {
  decodeError,
  decodeGrant,
  decodeKeepAlive,
  decodeMemberAdd,
  decodeMembers,
  decodeRange,
  decodeSpaceAlarms,
  decodeStatus,
  decodeTransaction,
  decodeWatchLine,
  encodeRange,
  encodeTransaction,
  encodeWatch,
} from "./gateway-codec.ts";
import { connectionError, gatewayError } from "./gateway-errors.ts";

export interface EtcdClientOptions {
  /** Absolute path of etcd's client socket. */
  readonly socketPath: string;
  /** The default deadline of a call. etcd itself gives up after 5 s plus two election timeouts. */
  readonly deadlineMs?: number;
}

/** The maximum size of a reply, or of one line of a watch, in bytes. etcd refuses requests above 1.5 MiB. */
const replyLimit = 32 * 1024 * 1024;
/** The initial and maximum delay before a broken watch is reconnected. */
const watchPauseMs = { first: 50, longest: 1000 };

/**
 * The calls that reuse an HTTP connection. A call on a reused connection can fail because etcd has just closed that
 * connection, so only frequent calls that are safe to repeat take this risk.
 */
const keepAliveCalls: ReadonlySet<string> = new Set([
  "kv/range",
  "lease/keepalive",
  "cluster/member/list",
  "maintenance/status",
]);

/**
 * A client for etcd's v3 JSON gateway on a Unix socket. Concurrent calls never share a connection, so none waits for
 * another.
 */
export class EtcdClient implements EtcdApi {
  readonly #socketPath: string;
  readonly #deadlineMs: number;
  readonly #keepAliveAgent = new Agent({ keepAlive: true, maxFreeSockets: 3 });

  constructor(options: EtcdClientOptions) {
    this.#socketPath = options.socketPath;
    this.#deadlineMs = options.deadlineMs ?? 5000;
  }

  async range(key: string, options: RangeOptions = {}): Promise<{ kvs: readonly Kv[]; revision: number }> {
    return this.#call("kv/range", encodeRange(key, options), options, decodeRange);
  }

  async txn(transaction: Transaction, options: CallOptions = {}): Promise<TransactionResult> {
    return this.#write("kv/txn", encodeTransaction(transaction), options, decodeTransaction);
  }

  async leaseGrant(ttlSeconds: number, options: CallOptions = {}): Promise<{ id: string }> {
    return this.#write("lease/grant", { TTL: String(ttlSeconds) }, options, decodeGrant);
  }

  async leaseKeepAlive(id: string, options: CallOptions = {}): Promise<{ ttlSeconds: number }> {
    return this.#call("lease/keepalive", { ID: id }, options, decodeKeepAlive);
  }

  async leaseRevoke(id: string, options: CallOptions = {}): Promise<void> {
    await this.#call("lease/revoke", { ID: id }, options, () => undefined);
  }

  async memberList(options: CallOptions = {}): Promise<readonly EtcdMember[]> {
    return this.#call("cluster/member/list", {}, options, decodeMembers);
  }

  async memberAdd(
    peerUrl: string,
    learner: boolean,
    options: CallOptions = {},
  ): Promise<{ id: string; members: readonly EtcdMember[] }> {
    const body = { peerURLs: [peerUrl], isLearner: learner };
    return this.#call("cluster/member/add", body, options, decodeMemberAdd);
  }

  async memberPromote(id: string, options: CallOptions = {}): Promise<void> {
    await this.#call("cluster/member/promote", { ID: id }, options, () => undefined);
  }

  async memberRemove(id: string, options: CallOptions = {}): Promise<void> {
    await this.#call("cluster/member/remove", { ID: id }, options, () => undefined);
  }

  async status(options: CallOptions = {}): Promise<EtcdStatus> {
    return this.#call("maintenance/status", {}, options, decodeStatus);
  }

  async watch(
    prefix: string,
    fromRevision: number,
    onEvents: (events: readonly WatchEvent[]) => void,
    signal: AbortSignal,
  ): Promise<void> {
    let next = fromRevision;
    let pauseMs = watchPauseMs.first;
    let isInListener = false;
    while (!signal.aborted) {
      try {
        await this.#watchOnce(
          prefix,
          next,
          (events) => {
            pauseMs = watchPauseMs.first;
            isInListener = true;
            onEvents(events);
            isInListener = false;
            for (const { kv } of events) next = Math.max(next, kv.modRevision + 1);
          },
          signal,
        );
      } catch (error) {
        if (signal.aborted) return;
        // Reconnect only if the connection to etcd failed, and rethrow any error from the caller's listener. The flag
        // `isInListener` is needed to tell the two apart, because the listener may throw a MicrocephError too, such as
        // DISK_FULL.
        if (isInListener || !isMicrocephError(error)) throw error;
      }
      await sleep(pauseMs, undefined, { signal, ref: false }).catch(() => undefined);
      pauseMs = Math.min(pauseMs * 2, watchPauseMs.longest);
    }
  }

  async #watchOnce(
    prefix: string,
    fromRevision: number,
    onEvents: (events: readonly WatchEvent[]) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const stream = await this.#post("watch", encodeWatch(prefix, fromRevision), signal);
    const statusError = httpError(stream);
    const lines = readLines(stream, replyLimit);
    while (true) {
      // Convert only read errors into connection errors. An error that a listener throws is passed to the caller.
      const line = await lines.next().catch((error: unknown) => {
        throw connectionError(error, "watch");
      });
      if (line.done) return;
      const value = parseReply(line.value, "watch");
      const message = decodeError(value) ?? statusError;
      if (message !== undefined) throw gatewayError(message, "watch");
      const { events, canceled } = decoded(decodeWatchLine, value, "watch");
      if (canceled && canceled.compactRevision > 0) throw new WatchCompacted(canceled.compactRevision);
      if (canceled) throw gatewayError(canceled.reason, "watch");
      if (events.length > 0) onEvents(events);
    }
  }

  /**
   * A member with a quota, as earlier versions set it, raises the alarm NOSPACE. All members then refuse writes until
   * the alarm is cleared, even after a restart without a quota. A refused write therefore clears the alarm. The write
   * still fails, because etcd may have applied it.
   */
  async #write<T>(
    path: string,
    body: unknown,
    options: CallOptions,
    decode: (reply: unknown) => T,
  ): Promise<T> {
    try {
      return await this.#call(path, body, options, decode);
    } catch (error) {
      if (isMicrocephError(error, "DISK_FULL")) await this.#clearSpaceAlarms(options);
      throw error;
    }
  }

  async #clearSpaceAlarms(options: CallOptions): Promise<void> {
    const path = "maintenance/alarm";
    for (const memberID of await this.#call(path, { action: "GET" }, options, decodeSpaceAlarms))
      await this.#call(path, { action: "DEACTIVATE", memberID, alarm: "NOSPACE" }, options, () => undefined);
  }

  async #call<T>(
    path: string,
    body: unknown,
    options: CallOptions,
    decode: (reply: unknown) => T,
  ): Promise<T> {
    const deadlineMs = options.deadlineMs ?? this.#deadlineMs;
    // Use a timer that can be cleared instead of AbortSignal.timeout. The timer of AbortSignal.timeout cannot be
    // cancelled, so it would needlessly wake the daemon after every completed call.
    const ended = new AbortController();
    const end = (): void => ended.abort();
    const timer = setTimeout(end, Math.ceil(deadlineMs)).unref();
    options.signal?.addEventListener("abort", end);
    try {
      options.signal?.throwIfAborted();
      const response = await this.#post(path, body, ended.signal);
      // etcd answers a lease keepalive with a stream of JSON lines. That stream has only one line here, so it can be
      // parsed as one JSON text like any other reply.
      const value = parseReply(await readAll(response, path), path);
      const message = decodeError(value) ?? httpError(response);
      if (message !== undefined) throw gatewayError(message, path);
      return decoded(decode, value, path);
    } catch (error) {
      if (options.signal?.aborted) {
        throw new MicrocephError("CANCELLED", `etcd ${path} was cancelled`, { data: { call: path } });
      }
      if (ended.signal.aborted) {
        throw new MicrocephError("DEADLINE_EXCEEDED", `etcd ${path} did not answer in ${deadlineMs} ms`, {
          data: { call: path, deadlineMs },
        });
      }
      throw error;
    } finally {
      clearTimeout(timer);
      options.signal?.removeEventListener("abort", end);
    }
  }

  /** Sends a request, and resolves as soon as the response's headers have arrived. */
  #post(path: string, body: unknown, signal: AbortSignal): Promise<IncomingMessage> {
    const payload = JSON.stringify(body);
    const options = {
      socketPath: this.#socketPath,
      path: `/v3/${path}`,
      method: "POST",
      agent: keepAliveCalls.has(path) ? this.#keepAliveAgent : false,
      signal,
      headers: {
        host: "localhost",
        "content-type": "application/json",
        "content-length": Buffer.byteLength(payload),
      },
    };
    return openResponse(options, payload).catch((error: unknown) => {
      throw connectionError(error, path);
    });
  }
}

/** Any status other than 200 is an error, whatever the body contains. */
function httpError({ statusCode }: IncomingMessage): string | undefined {
  return statusCode === 200 ? undefined : `HTTP status ${statusCode}`;
}

function decoded<T>(decode: (reply: unknown) => T, reply: unknown, call: string): T {
  try {
    return decode(reply);
  } catch (error) {
    throw new MicrocephError("INTERNAL", `etcd ${call} answered in an unexpected format`, {
      cause: error,
    });
  }
}

function parseReply(text: string, call: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw gatewayError(`no JSON: ${messageOf(error)}: ${text.slice(0, 100)}`, call);
  }
}

async function readAll(response: IncomingMessage, call: string): Promise<string> {
  try {
    return await readBody(response, replyLimit);
  } catch (error) {
    throw connectionError(error, call);
  }
}
