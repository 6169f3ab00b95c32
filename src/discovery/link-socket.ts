import type { RemoteInfo } from "node:dgram";
import mdns from "multicast-dns";
import { RateLimiter } from "#process/rate-limiter.ts";
import { isOnLink } from "./core/addresses.ts";
import { mdnsPort } from "./core/discovery-core.ts";
import { type Message, parseMessage } from "./core/message.ts";
import type { Sender } from "./core/responder.ts";
import { gatedSocket } from "./gated-socket.ts";
import type { InterfaceLink } from "./interfaces.ts";
import { hasPlausibleHeader, isResponse, linkLimits, type OwnPackets } from "./packet-gate.ts";
import { toWire } from "./wire-format.ts";

/**
 * The IPv4 multicast address of mDNS. A socket that is bound to this address receives no unicast packets. Routers do
 * not forward packets to this address (RFC 5771 section 4), so every packet that arrives was sent on one of this host's
 * links.
 */
const group4 = "224.0.0.251";
export const mdnsGroups = { 4: group4, 6: "ff02::fb" } as const;

export interface LinkSocketDeps {
  readonly now: () => number;
  readonly own: OwnPackets;
  /** Tests inject a socket that needs no network. */
  readonly makeSocket?: typeof gatedSocket;
  readonly onMessage: (message: Message, from: Sender) => void;
  /**
   * Called when a packet could not be sent, for example because there is no route or address, or the interface is going
   * down.
   */
  readonly onSendError: (error: Error) => void;
  /**
   * Called when the socket is unusable, because it could not be bound or could not join the multicast group. If the
   * socket has not joined the group, the multicast-dns library sends over the default route, which may use a different
   * interface.
   */
  readonly onFailed: (error: Error) => void;
}

/** The operations that discovery needs on a link. Tests inject their own implementation. */
export interface LinkTransport {
  /** Resolves when the socket is bound or has failed. */
  readonly ready: Promise<void>;
  send(message: Message, to?: Sender): void;
  update(link: InterfaceLink): void;
  flushed(): Promise<void>;
  close(): Promise<void>;
}

/** Multicast DNS on one interface in one address family, using one instance of multicast-dns. */
export class LinkSocket implements LinkTransport {
  readonly #deps: LinkSocketDeps;
  readonly #mdns: mdns.MulticastDNS;
  readonly #rate = new RateLimiter(linkLimits);
  #link: InterfaceLink;
  #pending = new Set<Promise<void>>();
  #closed: Promise<void> | null = null;
  readonly ready: Promise<void>;

  constructor(link: InterfaceLink, deps: LinkSocketDeps) {
    this.#link = link;
    this.#deps = deps;
    const socket = (deps.makeSocket ?? gatedSocket)(link.family, {
      admit: (bytes, from) => this.#admit(bytes, from),
      sending: (bytes) => {
        const sources = this.#link.own.map(({ address }) => address);
        deps.own.remember(bytes, sources, deps.now());
      },
    });
    this.#mdns = mdns(
      link.family === 4
        ? { socket, type: "udp4", interface: link.own[0]?.address, bind: group4 }
        : { socket, type: "udp6", ip: mdnsGroups[6], interface: `::%${link.interface}`, bind: "::" },
    );
    this.ready = new Promise((resolve) => {
      this.#mdns.on("ready", resolve);
      this.#mdns.on("error", (error) => {
        this.#failed(error);
        resolve();
      });
    });
    this.#mdns.on("warning", (error) => this.#warned(error));
    this.#mdns.on("packet", (packet: unknown, from: RemoteInfo) => this.#receive(packet, from));
  }

  /** Updates the link's addresses without reopening the socket. */
  update(link: InterfaceLink): void {
    this.#link = link;
  }

  /**
   * Refuses our own packets, floods, malformed packets, responses whose source port is not 5353, and packets that
   * arrived on another link. The kernel delivers the packets of every link to this socket.
   */
  #admit(bytes: Buffer, from: RemoteInfo): boolean {
    const link = this.#link;
    if (!isOnLink(from.address, link.interface, link.own) && !this.#mayBeOnLink(from)) return false;
    if (this.#deps.own.recognise(bytes, from.address, link.id, this.#deps.now())) return false;
    if (!this.#rate.take(from.address, this.#deps.now())) return false;
    if (!hasPlausibleHeader(bytes)) return false;
    return from.port === mdnsPort || !isResponse(bytes);
  }

  /**
   * Whether to accept a sender whose address is in none of this host's subnets. Such a sender can still be on the link,
   * for example with /32 addresses or with several subnets on one link (RFC 6762 section 11). We cannot tell which link
   * the sender is on, so every link accepts its packets. The sender must use port 5353. A query from any other port
   * would get a unicast reply, and a unicast reply could be routed to any network.
   */
  #mayBeOnLink({ address, port }: RemoteInfo): boolean {
    const { family, interface: name, elsewhere } = this.#link;
    return family === 4 && port === mdnsPort && !isOnLink(address, name, elsewhere);
  }

  #receive(packet: unknown, from: RemoteInfo): void {
    if (this.#closed !== null) return;
    const message = parseMessage(packet);
    if (message !== undefined) this.#deps.onMessage(message, { address: from.address, port: from.port });
  }

  /** The library reports both undecodable packets and failed system calls as warnings. */
  #warned(error: Error): void {
    if ("syscall" in error) this.#failed(error);
  }

  #failed(error: Error): void {
    if (this.#closed === null) this.#deps.onFailed(error);
  }

  send(message: Message, to?: Sender): void {
    if (this.#closed !== null) return;
    const sent = new Promise<void>((resolve) => {
      const done = (error?: Error | null): void => {
        if (error && this.#closed === null) this.#deps.onSendError(error);
        resolve();
      };
      const packet = toWire(message);
      const target = to === undefined ? undefined : { address: to.address, port: to.port };
      if (message.kind === "query") this.#mdns.query(packet, target, done);
      else this.#mdns.respond(packet, target, done);
    });
    this.#pending.add(sent);
    void sent.then(() => this.#pending.delete(sent));
  }

  /** Closes the socket without waiting for queued packets. Packets that the kernel has accepted are still sent. */
  close(): Promise<void> {
    // The library goes on configuring its socket after it has reported a failure, and would throw if it were closed.
    this.#closed ??= new Promise((resolve) => process.nextTick(() => this.#mdns.destroy(resolve)));
    return this.#closed;
  }

  /** Resolves when all pending packets have been sent. */
  async flushed(): Promise<void> {
    await Promise.all(this.#pending);
  }
}
