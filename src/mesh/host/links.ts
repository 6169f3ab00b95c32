import type { Connection, Stream } from "@libp2p/interface";
import type { Logger } from "pino";
import { messageOf } from "../../errors/microceph-error.ts";
import { type PeerId, peerId } from "../../ids/ids.ts";
import { abortConnection } from "./abort-connection.ts";
import { chooseLink, type LinkFacts, simultaneousMs } from "./link-choice.ts";
import type { LinkFormats } from "./link-format.ts";
import { LinkHealth } from "./link-health.ts";

interface Link extends LinkFacts {
  readonly peer: PeerId;
  readonly connection: Connection;
  readonly health: LinkHealth;
  proven: boolean;
  heartbeatStream: Stream | undefined;
  /** Another one is kept; this one closes as soon as what runs on it has had a moment to end. */
  retired: boolean;
  /** It is being cut: its pulse ends then, which must not cut it a second time. */
  cut: boolean;
}

export interface LinksOptions {
  readonly self: PeerId;
  /** Time between pulses, milliseconds. */
  readonly heartbeatIntervalMs: number;
}

export interface LinksDeps {
  readonly now: () => number;
  readonly log: Logger;
  readonly admits: (peer: PeerId) => boolean;
  readonly formats: LinkFormats;
  /** The first connection to a peer is proven, or the last one is gone. */
  readonly onChange: (peer: PeerId, up: boolean) => void;
  /** A pulse of the peer came. */
  readonly onHeartbeat: (peer: PeerId) => void;
  /** Each pulse interval, with the connections that are in use. */
  readonly onTick: (links: { peer: PeerId; connection: Connection }[]) => void;
}

const heartbeat = Uint8Array.of(1);
/** Ticks until a connection must have been proven. */
const provingTicks = 5;
const retireMs = 1000;

/**
 * The connections to members. One counts only when the other end has been heard on it: a dial also "succeeds"
 * when the other side's gater cuts it a moment later. A pulse each way each second notices a dead one.
 */
export class Links {
  readonly #options: LinksOptions;
  readonly #deps: LinksDeps;
  readonly #links = new Map<string, Link>();
  readonly #up = new Set<PeerId>();
  readonly #timers = new Set<NodeJS.Timeout>();
  #ticker: NodeJS.Timeout | undefined;

  constructor(options: LinksOptions, deps: LinksDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  start(): void {
    this.#ticker = setInterval(() => this.#tick(), this.#options.heartbeatIntervalMs);
    this.#ticker.unref();
  }

  stop(): void {
    clearInterval(this.#ticker);
    for (const timer of this.#timers) clearTimeout(timer);
  }

  /** Peers with a proven connection. */
  peers(): PeerId[] {
    return [...this.#up];
  }

  /** Peers with any connection. */
  all(): PeerId[] {
    return [...new Set([...this.#links.values()].map(({ peer }) => peer))];
  }

  /** The connection to use for a peer. */
  connectionTo(peer: PeerId): Connection | undefined {
    const usable = this.#linksTo(peer).filter((link) => link.proven && !link.retired);
    return chooseLink(usable)?.connection;
  }

  /** Whether there is any connection, proven or not. */
  has(peer: PeerId): boolean {
    return this.#linksTo(peer).length > 0;
  }

  /** Number of open connections to a peer. */
  count(peer: PeerId): number {
    return this.#linksTo(peer).length;
  }

  /** Whether we dialled this peer just now with success, so that its own dial at the same time is one too many. */
  justDialed(peer: PeerId): boolean {
    const since = this.#deps.now() - simultaneousMs;
    return this.#linksTo(peer).some(
      ({ connection, proven, openedAt }) =>
        connection.direction === "outbound" && proven && openedAt >= since,
    );
  }

  /** Cut all connections to a peer, now. */
  cut(peer: PeerId, reason: string): void {
    for (const link of this.#linksTo(peer)) abortLink(link, reason);
  }

  /** Cut those to a peer that this node dialled; one that the other side wants stays. */
  release(peer: PeerId, reason: string): void {
    for (const link of this.#linksTo(peer))
      if (link.connection.direction === "outbound") abortLink(link, reason);
  }

  /** Cuts the connections to members that lack the required format. */
  cutOutdated(): void {
    for (const link of [...this.#links.values()])
      if (link.heartbeatStream) this.#checkFormat(link, link.heartbeatStream);
  }

  /** A connection was opened, by either side. */
  opened(connection: Connection): void {
    const peer = peerId(connection.remotePeer.toString());
    if (!this.#deps.admits(peer)) {
      // The gater let it pass: it was removed while the handshake ran.
      this.#deps.log.info({ peer }, "Closed a connection from a peer that is not a member");
      abortConnection(connection, "not a member");
      return;
    }
    const dialedBySelf = connection.direction === "outbound";
    const link: Link = {
      id: connection.id,
      peer,
      connection,
      dialedByLower: dialedBySelf === this.#options.self < peer,
      openedAt: this.#deps.now(),
      health: new LinkHealth(),
      proven: false,
      heartbeatStream: undefined,
      retired: false,
      cut: false,
    };
    this.#links.set(link.id, link);
    connection.addEventListener("close", () => this.#closed(link), { once: true });
    if (connection.status !== "open") this.#closed(link);
    else if (dialedBySelf) void this.#openHeartbeatStream(link);
  }

  /** Handler of the pulse protocol: the dialling side opens the stream. */
  accept(stream: Stream, connection: Connection): void {
    const link = this.#links.get(connection.id);
    if (link === undefined || link.heartbeatStream !== undefined) stream.abort(new Error("unexpected pulse"));
    else this.#attach(link, stream);
  }

  async #openHeartbeatStream(link: Link): Promise<void> {
    try {
      const signal = AbortSignal.timeout(provingTicks * this.#options.heartbeatIntervalMs);
      this.#attach(link, await link.connection.newStream(this.#deps.formats.protocols, { signal }));
    } catch (error) {
      this.#deps.log.debug(
        { peer: link.peer, error: messageOf(error) },
        "a new connection to a member delivered no heartbeat",
      );
      abortLink(link, "no pulse");
    }
  }

  /** Returns false after cutting a connection whose ends do not both support the required format. */
  #checkFormat(link: Link, { protocol }: Stream): boolean {
    const { formats, log } = this.#deps;
    const wasKnown = formats.isOutdated(link.peer);
    if (formats.accepts(link.peer, protocol)) return true;
    log[wasKnown ? "debug" : "warn"](
      { peer: link.peer },
      "refused a connection to a member, because one of the two versions does not support the cluster's format",
    );
    abortLink(link, "the cluster's format is not supported");
    return false;
  }

  #attach(link: Link, stream: Stream): void {
    // No version sends a request or opens a tunnel before it has received a heartbeat on the connection.
    if (!this.#checkFormat(link, stream)) return;
    link.heartbeatStream = stream;
    stream.addEventListener("message", () => {
      link.health.recordHeartbeat();
      if (!link.proven) this.#prove(link);
      this.#deps.onHeartbeat(link.peer);
    });
    stream.addEventListener("close", () => abortLink(link, "the pulse ended"));
    if (stream.status === "open") stream.send(heartbeat);
  }

  #prove(link: Link): void {
    link.proven = true;
    if (!this.#links.has(link.id)) return;
    if (!this.#up.has(link.peer)) {
      this.#up.add(link.peer);
      this.#deps.onChange(link.peer, true);
    }
    // One of the two decides, so they cannot close one each.
    if (this.#options.self < link.peer) this.#retireOthers(link.peer);
  }

  #retireOthers(peer: PeerId): void {
    const links = this.#linksTo(peer).filter((link) => link.proven && !link.retired);
    const keep = chooseLink(links);
    for (const link of links) {
      if (link === keep) continue;
      link.retired = true;
      this.#deps.log.debug({ peer }, "closed a duplicate connection to a member");
      const timer = setTimeout(() => {
        this.#timers.delete(timer);
        abortLink(link, "this connection duplicates another connection to the member");
      }, retireMs);
      timer.unref();
      this.#timers.add(timer);
    }
  }

  #closed(link: Link): void {
    if (!this.#links.delete(link.id)) return;
    const left = this.#linksTo(link.peer).some(({ proven }) => proven);
    if (!left && this.#up.delete(link.peer)) this.#deps.onChange(link.peer, false);
  }

  #tick(): void {
    for (const link of [...this.#links.values()]) {
      try {
        link.heartbeatStream?.send(heartbeat);
      } catch {
        // Its close event follows.
      }
      if (link.health.tick()) {
        this.#deps.log.debug(
          { peer: link.peer, proven: link.proven },
          "closed a connection to a member, because its heartbeats stopped",
        );
        abortLink(link, "silent");
      }
    }
    this.#deps.onTick(
      this.peers().flatMap((peer) => {
        const connection = this.connectionTo(peer);
        return connection === undefined ? [] : [{ peer, connection }];
      }),
    );
  }

  #linksTo(peer: PeerId): Link[] {
    return [...this.#links.values()].filter((link) => link.peer === peer);
  }
}

function abortLink(link: Link, reason: string): void {
  if (link.cut) return;
  link.cut = true;
  abortConnection(link.connection, reason);
}
