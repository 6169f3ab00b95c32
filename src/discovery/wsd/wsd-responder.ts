import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { networkInterfaces } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import type { Logger } from "pino";
import { RateLimiter } from "#process/rate-limiter.ts";
import { type InterfaceAddress, isOnLink } from "../core/addresses.ts";
import { GroupMembership, readJoinedGroups } from "../group-membership.ts";
import { linksOf } from "../interfaces.ts";
import { WsdDevice } from "./device.ts";
import { maxRequestBytes, parseRequest } from "./request.ts";

const group = { address: "239.255.255.250", port: 3702 };
const metadataPort = 5357;
/** APP_MAX_DELAY: the longest random wait before a Hello or a ProbeMatches (WS-Discovery, section 2.4). */
const maxDelayMs = 500;
/** How often a message is sent, and the waits in between (SOAP-over-UDP, appendix I). */
const transmissions = { multicast: 4, unicast: 2 };
const repeatDelayMs = { min: 50, max: 250, upper: 500 };
/** Clients repeat each request, so the IDs of the latest requests are remembered (SOAP-over-UDP, appendix II). */
const rememberedIds = 64;
const packetLimits = {
  perKey: { burst: 20, perSecond: 20 },
  total: { burst: 100, perSecond: 100 },
  maxKeys: 256,
};
const maxConnections = 32;
const requestTimeoutMs = 5_000;

export interface WsdOptions {
  readonly owner: string;
  readonly label: string;
  /** This host's IPv4 address. Only senders in the subnets of its interface are answered. */
  readonly ownAddress: string;
}

/** Makes a computer appear in Windows' Explorer, by WS-Discovery over IPv4. */
export class WsdResponder {
  readonly #socket: Socket;
  readonly #server: Server;
  readonly #device: WsdDevice;
  readonly #subnets: readonly InterfaceAddress[];
  readonly #membership: GroupMembership;
  readonly #log: Logger;
  readonly #rate = new RateLimiter(packetLimits);
  readonly #stopping = new AbortController();
  #seen: readonly string[] = [];

  /** Opens the ports, and announces the computer. Throws the system's error if that is impossible. */
  static async start(options: WsdOptions, log: Logger): Promise<WsdResponder> {
    const { ownAddress } = options;
    const socket = createSocket({ type: "udp4", reuseAddr: true });
    const server = createServer({
      requestTimeout: requestTimeoutMs,
      headersTimeout: requestTimeoutMs,
      connectionsCheckingInterval: requestTimeoutMs,
    });
    server.maxConnections = maxConnections;
    try {
      // The socket is bound to the multicast group's address. It therefore receives no unicast packets, and cannot be
      // reached from other networks.
      await once(socket.bind(group.port, group.address), "listening");
      socket.addMembership(group.address, ownAddress);
      socket.setMulticastInterface(ownAddress);
      socket.setMulticastTTL(1);
      // A wsdd daemon on this host may already use the standard port for the metadata server. Any free port works too,
      // because our WS-Discovery messages tell clients the port.
      await once(server.listen(metadataPort, ownAddress), "listening").catch(() =>
        once(server.listen(0, ownAddress), "listening"),
      );
      return new WsdResponder(options, { socket, server, log });
    } catch (error) {
      socket.close();
      server.close();
      throw error;
    }
  }

  private constructor(
    { owner, label, ownAddress }: WsdOptions,
    { socket, server, log }: { readonly socket: Socket; readonly server: Server; readonly log: Logger },
  ) {
    this.#socket = socket;
    this.#server = server;
    this.#log = log;
    const links = linksOf(networkInterfaces());
    const link = links.find(({ own }) => own.some(({ address }) => address === ownAddress));
    this.#subnets = link?.own ?? [];
    this.#membership = new GroupMembership(link?.interface ?? "", group.address, readJoinedGroups());
    const origin = `http://${ownAddress}:${(server.address() as AddressInfo).port}`;
    this.#device = new WsdDevice({ owner, label, origin, startedAt: Math.floor(Date.now() / 1000) });
    socket.on("error", (error) => this.#failed(error));
    socket.on("message", (bytes, from) => this.#receive(bytes, from));
    server.on("error", (error) => this.#failed(error));
    server.on("connection", (connection) => {
      if (!this.#isNeighbour(connection.remoteAddress ?? "")) connection.destroy();
    });
    server.on("request", (request, response) => this.#serveMetadata(request, response));
    this.#sendAfter(Math.random() * maxDelayMs, () => this.#device.hello(), group);
  }

  /** Whether the interface was removed or recreated, so that only a new responder can receive requests. */
  get isDead(): boolean {
    return this.#membership.isLost(readJoinedGroups());
  }

  /** Sends a Bye message, and closes the ports. */
  async stop(): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    this.#stopping.abort();
    this.#server.close();
    this.#server.closeAllConnections();
    await this.#transmit(this.#device.bye(), group);
    await new Promise<void>((resolve) => this.#socket.close(resolve));
  }

  #isNeighbour(address: string): boolean {
    return isOnLink(address, "", this.#subnets);
  }

  #receive(bytes: Buffer, from: RemoteInfo): void {
    if (!this.#isNeighbour(from.address) || !this.#rate.take(from.address, performance.now())) return;
    const request = parseRequest(bytes);
    if (request === null || !this.#device.matches(request) || this.#seen.includes(request.messageId)) return;
    this.#seen = [...this.#seen.slice(1 - rememberedIds), request.messageId];
    const waitMs = request.kind === "probe" ? Math.random() * maxDelayMs : 0;
    this.#sendAfter(waitMs, () => this.#device.match(request), from);
  }

  /** The message is built after the wait, so that the message numbers are in the order of sending. */
  #sendAfter(waitMs: number, message: () => string, to: typeof group): void {
    const { signal } = this.#stopping;
    delay(waitMs, undefined, { signal })
      .then(() => this.#transmit(message(), to, signal))
      .catch((error: unknown) => {
        if (!signal.aborted) this.#failed(error);
      });
  }

  async #transmit(message: string, to: typeof group, signal?: AbortSignal): Promise<void> {
    const { min, max, upper } = repeatDelayMs;
    let waitMs = min + Math.random() * (max - min);
    for (let left = to === group ? transmissions.multicast : transmissions.unicast; left > 0; left--) {
      const error = await new Promise((resolve) => this.#socket.send(message, to.port, to.address, resolve));
      if (error) this.#failed(error);
      if (left > 1) await delay(waitMs, undefined, { signal });
      waitMs = Math.min(2 * waitMs, upper);
    }
  }

  #serveMetadata(request: IncomingMessage, response: ServerResponse): void {
    const refuse = (status: number): void => void response.writeHead(status, { connection: "close" }).end();
    if (request.method !== "POST" || request.url?.replace(/\/$/, "") !== `/${this.#device.uuid}`) {
      refuse(404);
      return;
    }
    let body = Buffer.alloc(0);
    request.on("data", (chunk: Buffer) => {
      body = Buffer.concat([body, chunk]);
      if (body.length > maxRequestBytes) request.destroy();
    });
    request.on("end", () => {
      const parsed = parseRequest(body);
      if (parsed?.kind !== "get") return refuse(400);
      response.setHeader("content-type", "application/soap+xml").setHeader("connection", "close");
      response.end(this.#device.metadata(parsed));
    });
  }

  #failed(error: unknown): void {
    this.#log.debug({ err: error }, "a WS-Discovery message could not be sent or received");
  }
}
