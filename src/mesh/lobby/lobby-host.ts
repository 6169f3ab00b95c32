import type { Connection, Stream } from "@libp2p/interface";
import { noise } from "@libp2p/noise";
import { createLibp2p, type Libp2p } from "libp2p";
import type { Logger } from "pino";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { isPeerId, type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { withDeadline } from "#process/deadline.ts";
import { RateLimiter } from "#process/rate-limiter.ts";
import type { Rate } from "#process/token-bucket.ts";
import { meshProtocol } from "#version/protocol.ts";
import { jsonFrames } from "../host/frames.ts";
import { libp2pLogger } from "../host/libp2p-logger.ts";
import { TcpListener } from "../host/tcp-listener.ts";
import { yamuxWithSafeWrites } from "../host/yamux.ts";
import type { NodeIdentity } from "../identity/node-identity.ts";
import { frameBytes } from "./messages.ts";
import { rateKey } from "./rate-key.ts";

export const lobbyProtocol = `/microceph/lobby/${meshProtocol}`;
const maxFrameBytes = 4096;

/** Handles one request. The connection's handshake has proved `from.peer`, and `from.address` is the source address. */
export type LobbyHandler = (from: { peer: PeerId; address: string }, request: Json) => Promise<Json>;

export interface LobbyLimits {
  /** The rate limit per remote address (per /64 for IPv6). Connections and requests both count. */
  readonly perAddress: Rate;
  /**
   * The rate limit for all addresses together. A connection costs 6 to 10 ms of CPU time, so 40 per second use less
   * than half a core.
   */
  readonly total: Rate;
  /** The maximum number of concurrent inbound connections. */
  readonly maxConnections: number;
  /** The timeout for one request, including its handler. */
  readonly requestMs: number;
  /** An inbound connection is closed after this time, even if it is in use. */
  readonly connectionMs: number;
}

/** These limits are well above the load of 32 nodes that send each other a hello every two seconds. */
export const defaultLobbyLimits: LobbyLimits = {
  perAddress: { burst: 40, perSecond: 8 },
  total: { burst: 200, perSecond: 80 },
  maxConnections: 128,
  requestMs: 3000,
  connectionMs: 8000,
};

export interface LobbyHostOptions {
  readonly identity: NodeIdentity;
  readonly listen: readonly string[];
  /** With 0, the system picks a free port, which `LobbyHost.port` then returns. */
  readonly port: number;
  readonly limits?: Partial<LobbyLimits>;
}

export interface LobbyHostDeps {
  readonly handler: LobbyHandler;
  /** While this returns true, the lobby neither accepts nor opens connections. */
  readonly isClosed?: () => boolean;
  readonly log: Logger;
}

export interface LobbyTarget {
  /** An IPv4 or IPv6 address. A link-local address includes `%interface`. */
  readonly address: string;
  readonly port: number;
  readonly expect?: PeerId;
}

/**
 * The libp2p host that is open to non-members. Each request and reply is limited in size and time. See ../README.md.
 */
export class LobbyHost {
  readonly #options: LobbyHostOptions;
  readonly #limits: LobbyLimits;
  readonly #deps: LobbyHostDeps;
  readonly #rates: RateLimiter;
  readonly #listener: TcpListener;
  readonly #counters: Record<string, number> = {};
  readonly #busy = new Set<Promise<unknown>>();
  readonly #stopped = new AbortController();
  #host: Libp2p | undefined;

  constructor(options: LobbyHostOptions, deps: LobbyHostDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#limits = { ...defaultLobbyLimits, ...options.limits };
    const { perAddress: perKey, total, maxConnections, connectionMs } = this.#limits;
    this.#rates = new RateLimiter({ perKey, total, maxKeys: 1024 });
    this.#listener = new TcpListener({ maxConnections, idleMs: connectionMs });
  }

  /** @throws PORT_IN_USE, ADDRESS_UNAVAILABLE */
  async start(): Promise<void> {
    const { identity, listen, port } = this.#options;
    const { requestMs } = this.#limits;
    this.#host = await createLibp2p({
      ...libp2pLogger(),
      start: false,
      privateKey: identity.privateKey,
      addresses: { listen: [] },
      transports: [this.#listener.factory],
      connectionEncrypters: [noise()],
      streamMuxers: [yamuxWithSafeWrites({ enableKeepAlive: false, maxInboundStreams: 4 })],
      connectionMonitor: { enabled: false },
      connectionManager: {
        // This class enforces its own limits, so set libp2p's limits high enough that they never apply first.
        maxConnections: 10_000,
        inboundConnectionThreshold: 10_000,
        maxIncomingPendingConnections: 32,
        inboundUpgradeTimeout: requestMs,
        inboundStreamProtocolNegotiationTimeout: requestMs,
      },
      connectionGater: {
        denyInboundConnection: (socket) =>
          this.#deps.isClosed?.()
            ? this.#drop("closed")
            : !this.#rates.take(rateKey(this.#listener.addressOf(socket)), performance.now()) &&
              this.#drop("rate"),
        denyInboundEncryptedConnection: (peer) => !isPeerId(peer.toString()) && this.#drop("key-type"),
      },
    });
    this.#host.addEventListener("connection:open", ({ detail }) => this.#limitLifetime(detail));
    await this.#host.handle(lobbyProtocol, (stream, connection) => this.#accept(stream, connection), {
      maxInboundStreams: 4,
      maxOutboundStreams: 4,
    });
    await this.#host.start();
    try {
      await this.#listener.listen(listen, port);
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#listener.close();
    await this.#host?.stop();
    await Promise.allSettled(this.#busy);
  }

  /** The port that the lobby listens on. */
  get port(): number {
    return this.#listener.port;
  }

  counters(): Record<string, number> {
    return { ...this.#counters };
  }

  /**
   * Sends one request to the lobby at an address, over a new connection.
   * @throws PEER_UNREACHABLE (also if a peer other than `expect` answers), DEADLINE_EXCEEDED, CANCELLED, or RangeError
   *   if the request is too large
   */
  async ask(
    target: LobbyTarget,
    request: Json,
    options: { deadlineMs: number; signal?: AbortSignal },
  ): Promise<{ peer: PeerId; reply: Json }> {
    const { address, port, expect } = target;
    const what = `lobby of ${address} port ${port}`;
    if (frameBytes(request) > maxFrameBytes) throw new RangeError(`${what}: the request is too large`);
    if (this.#stopped.signal.aborted) throw new MicrocephError("CANCELLED", `${what}: this node is stopping`);
    if (this.#deps.isClosed?.())
      throw new MicrocephError("PEER_UNREACHABLE", `${what}: this node contacts no other nodes`);
    const signal = AbortSignal.any([this.#stopped.signal, ...(options.signal ? [options.signal] : [])]);
    let connection: Connection | undefined;
    try {
      return await withDeadline({ deadlineMs: options.deadlineMs, signal }, what, async (within) => {
        connection = await this.#listener.dial(address, port, undefined, within);
        if (within.aborted) {
          // The deadline passed or the caller cancelled during the dial. The `finally` block below has then already
          // run, so close the new connection here.
          this.#track(closeConnection(connection));
          throw within.reason;
        }
        const peer = connection.remotePeer.toString();
        if (!isPeerId(peer) || (expect !== undefined && peer !== expect)) {
          const message = `${what}: expected ${expect ?? "a node"}, but ${peer} answered`;
          throw new MicrocephError("PEER_UNREACHABLE", message, { data: { address, port, expect, peer } });
        }
        const stream = await connection.newStream(lobbyProtocol, { signal: within });
        const frames = jsonFrames(stream, maxFrameBytes);
        await frames.write(request, within);
        return { peer, reply: await frames.read(within) };
      });
    } catch (error) {
      if (isMicrocephError(error)) throw error;
      throw new MicrocephError("PEER_UNREACHABLE", `${what}: ${messageOf(error)}`, {
        data: { address, port },
        cause: error,
      });
    } finally {
      if (connection !== undefined) this.#track(closeConnection(connection));
    }
  }

  #accept(stream: Stream, connection: Connection): void {
    const address = this.#listener.addressOf(connection);
    if (!this.#rates.take(rateKey(address), performance.now())) {
      this.#drop("rate");
      connection.abort(new Error("too many requests"));
      return;
    }
    this.#track(this.#serve(stream, connection, address));
  }

  async #serve(stream: Stream, connection: Connection, address: string): Promise<void> {
    const from = { peer: peerId(connection.remotePeer.toString()), address };
    const limit = { deadlineMs: this.#limits.requestMs, signal: this.#stopped.signal };
    try {
      await withDeadline(limit, "lobby request", async (signal) => {
        const frames = jsonFrames(stream, maxFrameBytes);
        const request = await frames.read(signal);
        this.#count("requests");
        await frames.write(await this.#answer(from, request), signal);
        await stream.close({ signal });
      });
    } catch (error) {
      this.#drop(isMicrocephError(error) ? "late" : "frame");
      this.#deps.log.debug(
        { ...from, error: messageOf(error) },
        "dropped a request on the port for joining nodes (the lobby)",
      );
      connection.abort(new Error("bad request"));
    }
  }

  async #answer(from: { peer: PeerId; address: string }, request: Json): Promise<Json> {
    try {
      const reply = await this.#deps.handler(from, request);
      if (frameBytes(reply) <= maxFrameBytes) return reply;
      this.#count("replies.too-large");
      this.#deps.log.error(
        { peer: from.peer },
        "A reply on the port for joining nodes (the lobby) is too large to be sent",
      );
      return { error: "too-large" };
    } catch (error) {
      this.#count("replies.internal");
      this.#deps.log.warn(
        { peer: from.peer, error: messageOf(error) },
        "A request on the port for joining nodes (the lobby) failed",
      );
      return { error: "internal" };
    }
  }

  /** Closes an inbound connection after `connectionMs`. A client needs it for only one or two requests. */
  #limitLifetime(connection: Connection): void {
    if (connection.direction !== "inbound") return;
    this.#count("connections");
    const timer = setTimeout(() => connection.abort(new Error("idle")), this.#limits.connectionMs);
    timer.unref();
    connection.addEventListener("close", () => clearTimeout(timer), { once: true });
  }

  #drop(reason: string): true {
    this.#count(`dropped.${reason}`);
    return true;
  }

  #count(name: string): void {
    this.#counters[name] = (this.#counters[name] ?? 0) + 1;
  }

  #track(work: Promise<unknown>): void {
    this.#busy.add(work);
    void work.finally(() => this.#busy.delete(work)).catch(() => undefined);
  }
}

async function closeConnection(connection: Connection): Promise<void> {
  try {
    await connection.close({ signal: AbortSignal.timeout(500) });
  } catch {
    connection.abort(new Error("the connection did not close in time"));
  }
}
