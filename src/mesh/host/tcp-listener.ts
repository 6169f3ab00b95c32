import { Server, type Socket } from "node:net";
import type { Connection, Listener, Transport } from "@libp2p/interface";
import { peerIdFromString } from "@libp2p/peer-id";
import { tcp } from "@libp2p/tcp";
import type { Libp2pOptions } from "libp2p";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { hostPort } from "#ids/host-port.ts";
import type { PeerId } from "#ids/ids.ts";
import { batchingUpgrader } from "./batched-writes.ts";
import { endpointOf, parseIpAddress, tcpMultiaddr } from "./ip-address.ts";

/** The argument that libp2p passes to the factories of its transports and services. */
export type Libp2pComponents = Parameters<NonNullable<Libp2pOptions["transports"]>[number]>[0];
type TcpTransport = ReturnType<ReturnType<typeof tcp>> & Transport;

export interface TcpListenerOptions {
  /** The maximum number of inbound sockets. Additional sockets are closed immediately. */
  readonly maxConnections: number;
  /** A socket is closed after this many milliseconds without traffic. */
  readonly idleMs: number;
}

/**
 * Listens and dials with libp2p's TCP transport directly, bypassing libp2p's connection manager. There are three
 * reasons:
 * - Every dial gets its own connection. The connection manager shares a connection between callers, and the first
 *   caller to finish closes it for all callers.
 * - If the port is in use, the error has one of our error codes and names the address.
 * - IPv6 link-local addresses work for both inbound and outbound connections, which libp2p alone does not support.
 */
export class TcpListener {
  readonly #options: TcpListenerOptions;
  #components: Libp2pComponents | undefined;
  #transport: TcpTransport | undefined;
  readonly #listeners: Listener[] = [];
  /** The IPv6 zone (the `eth0` in `fe80::1%eth0`) of each inbound link-local socket, keyed by the remote `ip port`. */
  readonly #zones = new Map<string, string>();
  #port = 0;

  constructor(options: TcpListenerOptions) {
    this.#options = options;
  }

  /** The factory to pass in libp2p's `transports` option. */
  readonly factory = (components: Libp2pComponents): Transport => {
    this.#components = components;
    const make = tcp({
      maxConnections: this.#options.maxConnections,
      inboundSocketInactivityTimeout: this.#options.idleMs,
      outboundSocketInactivityTimeout: this.#options.idleMs,
    });
    this.#transport = make(components) as TcpTransport;
    return this.#transport;
  };

  get components(): Libp2pComponents {
    if (this.#components === undefined)
      throw new TypeError("the TCP listener was used before the libp2p host was created");
    return this.#components;
  }

  /** The listening port, or 0 before `listen` is called. */
  get port(): number {
    return this.#port;
  }

  /**
   * Listens on the same port at every address. Port 0 picks a free port. On a host without IPv6, `::` is skipped if an
   * earlier address works.
   * @throws PORT_IN_USE, ADDRESS_UNAVAILABLE
   */
  async listen(addresses: readonly string[], port: number): Promise<void> {
    this.#port = port;
    for (const text of addresses) {
      try {
        await this.#listenOn(text);
      } catch (error) {
        if (text === "::" && this.#listeners.length > 0 && isMissingFamily(error)) continue;
        await this.close();
        throw listenError(error, text, port);
      }
    }
  }

  async #listenOn(text: string): Promise<void> {
    const address = parseIpAddress(text);
    if (address === undefined) throw new TypeError("not an IP address");
    const upgrader = batchingUpgrader(this.components.upgrader);
    const listener = this.#requireTransport().createListener({ upgrader });
    // @libp2p/tcp refuses sockets whose remote address has an IPv6 zone (`%eth0`), so strip the zone before the library
    // sees the socket. That needs the `net.Server`, which is a private field of the library's listener.
    const server: unknown = Reflect.get(listener, "server");
    if (server instanceof Server) server.prependListener("connection", (socket) => this.#stripZone(socket));
    await listener.listen(tcpMultiaddr(address, this.#port));
    this.#listeners.push(listener);
    if (this.#port === 0) {
      const bound = server instanceof Server ? server.address() : null;
      const first = listener.getAddrs()[0];
      this.#port =
        bound !== null && typeof bound === "object"
          ? bound.port
          : ((first && endpointOf(first)?.port) ?? this.#port);
    }
  }

  #stripZone(socket: Socket): void {
    const { ip, zone } = parseIpAddress(socket.remoteAddress ?? "") ?? {};
    if (ip === undefined || zone === undefined) return;
    const key = `${ip} ${socket.remotePort}`;
    this.#zones.set(key, zone);
    socket.once("close", () => this.#zones.delete(key));
    Object.defineProperty(socket, "remoteAddress", { value: ip });
  }

  /** The remote IP address, including its zone if it has one. */
  addressOf(connection: Pick<Connection, "remoteAddr">): string {
    const endpoint = endpointOf(connection.remoteAddr);
    if (endpoint === undefined) return "";
    const zone = this.#zones.get(`${endpoint.ip} ${endpoint.port}`);
    return zone === undefined ? endpoint.ip : `${endpoint.ip}%${zone}`;
  }

  /**
   * Opens a new encrypted, multiplexed connection. If `expect` is given, the dial fails unless the handshake proves
   * that the peer has this PeerId.
   */
  async dial(
    address: string,
    port: number,
    expect: PeerId | undefined,
    signal: AbortSignal,
  ): Promise<Connection> {
    const parsed = parseIpAddress(address);
    if (parsed === undefined) throw new TypeError(`not an IP address: ${address}`);
    const plain = tcpMultiaddr(parsed, port);
    const target = expect === undefined ? plain : plain.encapsulate(`/p2p/${peerIdFromString(expect)}`);
    const upgrader = batchingUpgrader(this.components.upgrader);
    // A multiaddr cannot pass an IPv6 zone (`%eth0`) to the socket. The transport forwards its options to net.connect,
    // so a `host` option with the zone overrides the multiaddr.
    const host = parsed.zone === undefined ? {} : { host: `${parsed.ip}%${parsed.zone}` };
    // Node.js destroys a socket whenever the signal that was passed to net.connect aborts, even long after connecting.
    // Use a separate signal, so that the caller's signal can abort only the dial.
    const connecting = new AbortController();
    const abort = (): void => connecting.abort(signal.reason);
    signal.addEventListener("abort", abort, { once: true });
    if (signal.aborted) abort();
    try {
      return await this.#requireTransport().dial(target, { upgrader, signal: connecting.signal, ...host });
    } finally {
      signal.removeEventListener("abort", abort);
    }
  }

  /** Stops listening, and closes the inbound sockets. */
  async close(): Promise<void> {
    await Promise.all(this.#listeners.splice(0).map((listener) => listener.close()));
  }

  #requireTransport(): TcpTransport {
    if (this.#transport === undefined)
      throw new TypeError("the TCP listener was used before the libp2p host was created");
    return this.#transport;
  }
}

function isMissingFamily(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException).code;
  return code === "EAFNOSUPPORT" || code === "EADDRNOTAVAIL";
}

function listenError(error: unknown, address: string, port: number): MicrocephError {
  const inUse = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
  const place = hostPort(address, port);
  return inUse
    ? new MicrocephError("PORT_IN_USE", `${place} is in use`, { data: { address, port }, cause: error })
    : new MicrocephError("ADDRESS_UNAVAILABLE", `cannot listen on ${place}: ${messageOf(error)}`, {
        data: { address, port },
        cause: error,
      });
}
