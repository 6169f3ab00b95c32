import type { Duplex } from "node:stream";
import type { Libp2p } from "libp2p";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import { type ClusterId, isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { newestFormat } from "#version/formats.ts";
import type { NodeIdentity } from "../identity/node-identity.ts";
import type { Overlay } from "../overlay/overlay.ts";
import { routesTo } from "../overlay/routes.ts";
import { Dialer } from "./dialer.ts";
import { Gossip, type GossipListener } from "./gossip.ts";
import { LinkFormats } from "./link-format.ts";
import { Links } from "./links.ts";
import { createMemberHost } from "./member-host.ts";
import type { Endpoint } from "./redial.ts";
import { Relay, relayMethod } from "./relay.ts";
import { type MemberContact, Roster } from "./roster.ts";
import { type RequestOptions, Rpc, type RpcHandler, rpcProtocol, unwrapReply } from "./rpc.ts";
import { TcpListener } from "./tcp-listener.ts";
import type { Topic } from "./topics.ts";
import { type TunnelOpener, Tunnels, tunnelProtocol } from "./tunnel.ts";

export type { MemberContact } from "./roster.ts";
export type { Topic } from "./topics.ts";

export interface MeshHostOptions {
  readonly identity: NodeIdentity;
  /** IP addresses to listen on, or `0.0.0.0` and `::`. */
  readonly listen: readonly string[];
  /** With 0, the system picks a free port, which `MeshHost.port` then returns. */
  readonly port: number;
  readonly cluster: ClusterId;
  /**
   * The interval between heartbeats on each connection. A connection is normally closed after 3 to 4 intervals without
   * a heartbeat.
   */
  readonly heartbeatIntervalMs?: number;
  /**
   * The newest cluster format that this host offers when it connects to a member. Default: the newest format that this
   * version of the daemon supports.
   */
  readonly format?: number;
}

export interface MeshHostDeps {
  readonly log: Logger;
  /** Whether the other members do not know this node's address yet. Default: false. */
  readonly isNewcomer?: () => boolean;
  /** A monotonic clock in milliseconds. */
  readonly now?: () => number;
  readonly random?: () => number;
}

export type ConnectionListener = (peer: PeerId, up: boolean) => void;
/** `intervals` is the number of heartbeat intervals until the peer's next heartbeat. */
export type HeartbeatListener = (peer: PeerId, intervals: number) => void;

/** The timeout for one round of attempts on all addresses of a peer. */
const dialMs = 4000;
/**
 * If this node began to dial a peer less than this long ago, an inbound connection from that peer counts as a
 * simultaneous dial. The end with the lower PeerId refuses such a connection.
 */
const simultaneousDialMs = 1000;
const streamLimits = { maxInboundStreams: 512, maxOutboundStreams: 512 };

/** The libp2p host for traffic between members: connections, requests, gossip and tunnels. See ../README.md. */
export class MeshHost {
  readonly self: PeerId;
  readonly #options: MeshHostOptions;
  readonly #log: Logger;
  readonly #listener = new TcpListener({ maxConnections: 512, idleMs: 60_000 });
  readonly #formats: LinkFormats;
  readonly #links: Links;
  readonly #dialer: Dialer;
  readonly #rpc: Rpc;
  readonly #gossip: Gossip;
  readonly #tunnels: Tunnels;
  readonly #listeners = new Set<ConnectionListener>();
  /**
   * The members whose connection was lost. If such a member's host refuses a new connection, the member's daemon has
   * exited. A member is removed from the set at that refusal, or when it reconnects.
   */
  readonly #lost = new Set<PeerId>();
  readonly #exitListeners = new Set<(peer: PeerId) => void>();
  readonly #heartbeatListeners = new Set<HeartbeatListener>();
  readonly #roster: Roster;
  readonly #relay: Relay;
  #overlay: Overlay | undefined;
  #isSlow: (peer: PeerId) => boolean = () => false;
  #isUp: (peer: PeerId) => boolean = () => true;
  #host: Libp2p | undefined;

  constructor(options: MeshHostOptions, deps: MeshHostDeps) {
    this.#options = options;
    this.self = options.identity.peerId;
    this.#log = deps.log;
    const { log, random = Math.random, now = () => performance.now() } = deps;
    const { self } = this;
    this.#roster = new Roster(self);
    const admits = (peer: PeerId): boolean => this.#roster.admits(peer);
    const connectionTo = (peer: PeerId) => this.#links.connectionTo(peer);
    this.#rpc = new Rpc({ connectionTo, log });
    this.#relay = new Relay({
      identity: options.identity,
      ask: (peer, method, body, deadline) => this.#rpc.request(peer, method, body, deadline),
      serve: (author, method, body, deadline) => this.#rpc.serveFor(author, method, body, deadline),
      open: unwrapReply,
      admits,
      isConnected: (peer) => this.#links.connectionTo(peer) !== undefined,
      routes: (target, limit) => this.#routes(target, limit),
    });
    this.#rpc.handle(relayMethod, this.#relay.handle);
    this.#tunnels = new Tunnels({ connectionTo, log });
    this.#gossip = new Gossip({ cluster: options.cluster }, { admits, log });
    this.#formats = new LinkFormats(options.format ?? newestFormat, now);
    this.#links = new Links(
      { self, heartbeatIntervalMs: options.heartbeatIntervalMs ?? 1000 },
      {
        now,
        log,
        admits,
        formats: this.#formats,
        onChange: (peer, up) => this.#changed(peer, up),
        isSlow: (peer) => this.#isSlow(peer),
        onHeartbeat: (peer, intervals) => {
          for (const listener of this.#heartbeatListeners) listener(peer, intervals);
        },
        onTick: (links) => this.#gossip.repair(links),
      },
    );
    this.#dialer = new Dialer(
      { self, dialMs },
      {
        dial: ({ address, port }, peer, signal) => this.#listener.dial(address, port, peer, signal),
        isLinked: (peer) => this.#links.has(peer),
        onRefused: (peer) => this.#refused(peer),
        isNewcomer: deps.isNewcomer ?? (() => false),
        now,
        random,
        log,
      },
    );
  }

  /** @throws PORT_IN_USE, ADDRESS_UNAVAILABLE */
  async start(): Promise<void> {
    this.#host = await createMemberHost({
      privateKey: this.#options.identity.privateKey,
      listener: this.#listener,
      gossip: this.#gossip,
      refuses: (remote, inbound) => this.#refuses(remote, inbound),
    });
    this.#host.addEventListener("connection:open", ({ detail }) => this.#links.opened(detail));
    await this.#host.handle(this.#formats.protocols, (stream, connection) =>
      this.#links.accept(stream, connection),
    );
    await this.#host.handle(rpcProtocol, (stream, from) => this.#rpc.accept(stream, from), streamLimits);
    await this.#host.handle(
      tunnelProtocol,
      (stream, from) => this.#tunnels.accept(stream, from),
      streamLimits,
    );
    await this.#host.start();
    this.#gossip.start();
    this.#links.start();
    try {
      await this.#listener.listen(this.#options.listen, this.#options.port);
    } catch (error) {
      await this.stop();
      throw error;
    }
    this.#dialer.start();
  }

  async stop(): Promise<void> {
    await this.#dialer.stop();
    await this.#rpc.stop();
    await this.#tunnels.stop();
    await this.#listener.close();
    await this.#host?.stop();
    this.#links.stop();
  }

  /** The port that this host listens on. */
  get port(): number {
    return this.#listener.port;
  }

  /**
   * Sets the full list of members, which may include this node. Connections to all other peers are closed before this
   * returns.
   */
  setMembers(members: ReadonlyMap<PeerId, MemberContact>): void {
    this.#roster.setMembers(members);
    this.#apply();
  }

  /**
   * Refuses this peer permanently, even if `setMembers` lists it. The key of a removed member is never accepted again.
   */
  deny(peer: PeerId): void {
    this.#roster.deny(peer);
    this.#apply();
  }

  /** Refuses members that lack this format from now on. Their connections are closed before this returns. */
  requireFormat(format: number): void {
    if (this.#formats.require(format)) this.#links.cutOutdated();
  }

  /** Whether a member is running, but is refused because it lacks the required format. */
  isOutdated(peer: PeerId): boolean {
    return this.#formats.isOutdated(peer);
  }

  /**
   * Sets the overlay, which determines the members that this node has a direct link to. Call this after `setMembers`.
   * Without an overlay, every pair of members is linked. Links that this node dialled and no longer needs are closed.
   * Links that other members dialled are kept.
   *
   * `isUp` is called for each relayed request, and returns whether a member can be used as a relay.
   */
  setOverlay(overlay: Overlay, isUp: (peer: PeerId) => boolean): void {
    this.#overlay = overlay.full ? undefined : overlay;
    this.#isSlow = (peer) => overlay.isSlow(this.self, peer);
    this.#isUp = isUp;
    this.#apply();
  }

  /** The members with a proven connection, on which heartbeats have arrived. */
  connected(): PeerId[] {
    return this.#links.peers();
  }

  /** Closes the connections to a member that has failed. An overloaded node would otherwise keep using them. */
  dropFailed(peer: PeerId): void {
    if (this.#links.connectionTo(peer) !== undefined) this.#links.cut(peer, "the member has failed");
  }

  /** The counters of requests, relayed requests and gossip since startup. */
  counters(): {
    readonly rpc: ReturnType<Rpc["counters"]>;
    readonly relay: ReturnType<Relay["counters"]>;
    readonly gossip: ReturnType<Gossip["counters"]>;
  } {
    return { rpc: this.#rpc.counters(), relay: this.#relay.counters(), gossip: this.#gossip.counters() };
  }

  /** Number of open connections to a peer: 1, or 2 for a moment after simultaneous dials. */
  connectionCount(peer: PeerId): number {
    return this.#links.count(peer);
  }

  /** @returns a function that removes the listener */
  onConnection(listener: ConnectionListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Calls the listener when a member's daemon has exited. This node concludes that if the connection to the member is
   * lost and the member's host then refuses a new connection. The listener is called once per lost connection. It is
   * not called if the host is unreachable, because such a host sends no refusal.
   * @returns a function that removes the listener
   */
  onDaemonExit(listener: (peer: PeerId) => void): () => void {
    this.#exitListeners.add(listener);
    return () => this.#exitListeners.delete(listener);
  }

  /**
   * Calls the listener for each heartbeat of a connected member.
   * @returns a function that removes the listener
   */
  onHeartbeat(listener: HeartbeatListener): () => void {
    this.#heartbeatListeners.add(listener);
    return () => this.#heartbeatListeners.delete(listener);
  }

  /** Reports addresses at which a peer was seen. If the peer is a disconnected member, it is dialled immediately. */
  dialHint(peer: PeerId, addresses: readonly string[], port: number): void {
    this.#dialer.hint(peer, endpointsOf({ addresses, port }));
  }

  /**
   * Sends a request to a member over the direct link or, in a large cluster, through relays.
   * @throws PEER_UNREACHABLE, DEADLINE_EXCEEDED, CANCELLED, or the error of the remote handler
   */
  request(peer: PeerId, method: string, body: Json, options: RequestOptions): Promise<Json> {
    if (this.#links.connectionTo(peer) === undefined && this.#relay.reaches(peer)) {
      return this.#relay.request(peer, method, body, options);
    }
    return this.#rpc.request(peer, method, body, options);
  }

  /**
   * Whether a request would reach the member now, either over a direct link or, if the member is up, through relays.
   */
  reaches(peer: PeerId): boolean {
    if (this.#links.connectionTo(peer) !== undefined) return true;
    return this.#overlay !== undefined && this.#isUp(peer) && this.#relay.reaches(peer);
  }

  handle(method: string, handler: RpcHandler): void {
    this.#rpc.handle(method, handler);
  }

  /** Broadcasts at most 16 KiB of JSON to all members. The message may be lost, so receivers must not depend on it. */
  publish(topic: Topic, body: Json): Promise<void> {
    return this.#gossip.publish(topic, body);
  }

  /**
   * The listener's `from` is the member that signed the message, not the member that forwarded it.
   * @returns a function that removes the listener
   */
  subscribe(topic: Topic, listener: GossipListener): () => void {
    return this.#gossip.subscribe(topic, listener);
  }

  /** @returns a function that withdraws the service */
  offerTunnel(service: string, open: TunnelOpener): () => void {
    return this.#tunnels.offer(service, open);
  }

  /**
   * Opens a byte stream to a service that the peer offers.
   * @throws PEER_UNREACHABLE, DEADLINE_EXCEEDED, CANCELLED
   */
  openTunnel(peer: PeerId, service: string, signal?: AbortSignal): Promise<Duplex> {
    return this.#tunnels.open(peer, service, signal);
  }

  /** Reconciles the dialer's targets and the open connections with the roster and the overlay. */
  #apply(): void {
    const linked = this.#overlay?.linked(this.self);
    // Keep a direct link to each member that the overlay assigns to this node. Also link directly to a new member,
    // until the overlay has been updated to include that member.
    const wants = (peer: PeerId): boolean =>
      linked === undefined || linked.has(peer) || !this.#overlay?.members.has(peer);
    for (const peer of this.#dialer.targets()) {
      if (!this.#roster.admits(peer) || !wants(peer)) this.#dialer.forget(peer);
    }
    for (const peer of this.#links.all()) {
      if (!this.#roster.admits(peer)) this.#links.cut(peer, "the peer is no longer a member");
      else if (!wants(peer))
        this.#links.release(peer, "this node no longer needs a direct connection to the member");
    }
    for (const contact of this.#roster.contacts()) {
      if (wants(contact.peer)) this.#dialer.setTarget(contact.peer, endpointsOf(contact));
    }
  }

  #routes(target: PeerId, limit: number): PeerId[][] {
    const overlay = this.#overlay;
    if (overlay === undefined) return [];
    const facts = { overlay, self: this.self, target, connected: this.connected(), isUp: this.#isUp };
    return routesTo(facts, limit);
  }

  #refused(peer: PeerId): void {
    if (!this.#lost.delete(peer)) return;
    this.#log.debug({ peer }, "microcephd on another member has exited");
    for (const listener of this.#exitListeners) listener(peer);
  }

  #changed(peer: PeerId, up: boolean): void {
    if (up) this.#lost.delete(peer);
    else this.#lost.add(peer);
    this.#dialer.changed(peer, up);
    this.#log.debug({ peer, up }, up ? "A member is connected" : "The connection to a member is lost");
    for (const listener of this.#listeners) {
      try {
        listener(peer, up);
      } catch (error) {
        this.#log.error({ peer, up, error: messageOf(error) }, "A connection event listener failed");
      }
    }
  }

  /**
   * Whether to reject a connection. Runs during the Noise handshake, before any of our protocols. Non-members are
   * rejected. If two members dial each other at once, the member with the lower PeerId rejects the inbound connection.
   */
  #refuses(remote: { toString(): string }, inbound: boolean): boolean {
    const peer = remote.toString();
    if (!isPeerId(peer) || !this.#roster.admits(peer)) return true;
    if (!inbound || this.self > peer) return false;
    return this.#dialer.isDialing(peer, simultaneousDialMs) || this.#links.justDialed(peer);
  }
}

function endpointsOf(contact: Pick<MemberContact, "addresses" | "port">): Endpoint[] {
  const { addresses, port } = contact;
  return port === null ? [] : addresses.map((address) => ({ address, port }));
}
