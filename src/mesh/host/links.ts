import type { Connection, Stream } from "@libp2p/interface";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import { HeartbeatPace } from "./heartbeat-pace.ts";
import { chooseLink, type LinkFacts, simultaneousMs } from "./link-choice.ts";
import type { LinkFormats } from "./link-format.ts";
import { LinkHealth } from "./link-health.ts";

interface Link extends LinkFacts {
  readonly peer: PeerId;
  readonly connection: Connection;
  readonly health: LinkHealth;
  readonly pace: HeartbeatPace;
  proven: boolean;
  heartbeatStream: Stream | undefined;
  /**
   * True if this connection is redundant, because another connection to the same peer was chosen. A retired connection
   * is closed after a short delay, so that its open streams can finish.
   */
  retired: boolean;
  /**
   * True while the connection is being aborted. Aborting closes the heartbeat stream, and this flag keeps the stream's
   * close listener from aborting the connection again.
   */
  cut: boolean;
}

export interface LinksOptions {
  readonly self: PeerId;
  readonly heartbeatIntervalMs: number;
}

export interface LinksDeps {
  readonly now: () => number;
  readonly log: Logger;
  readonly admits: (peer: PeerId) => boolean;
  readonly formats: LinkFormats;
  /**
   * Called with `up` true when a peer becomes connected, which is when a heartbeat first arrives from the peer. Called
   * with `up` false when no connection that has carried a heartbeat from the peer is left.
   */
  readonly onChange: (peer: PeerId, up: boolean) => void;
  /** Whether the peer gets a heartbeat only every few intervals. */
  readonly isSlow: (peer: PeerId) => boolean;
  /** Called for each heartbeat that arrives from a peer, with the number of intervals until its next one. */
  readonly onHeartbeat: (peer: PeerId, intervals: number) => void;
  /** Called once per heartbeat interval, with the connections that are in use. */
  readonly onTick: (links: { peer: PeerId; connection: Connection }[]) => void;
}

/** The timeout for opening the heartbeat stream of a new connection, in heartbeat intervals. */
const provingTicks = 5;
const retireMs = 1000;
/** After a gap of `lateAfter` heartbeat intervals between two ticks, this node counts as late for `lateForTicks`. */
const lateAfter = 1.25;
const lateForTicks = 20;

/**
 * Tracks the connections to members. Both ends send heartbeats to detect a dead connection.
 *
 * A connection is used only once it is "proven", which means that a heartbeat from the peer has arrived on it. A
 * successful dial is not enough, because the peer's connection gater may close the connection a moment later.
 */
export class Links {
  readonly #options: LinksOptions;
  readonly #deps: LinksDeps;
  readonly #links = new Map<string, Link>();
  readonly #up = new Set<PeerId>();
  readonly #timers = new Set<NodeJS.Timeout>();
  #ticker: NodeJS.Timeout | undefined;
  #tickedAt = Number.POSITIVE_INFINITY;
  #punctualTicks = lateForTicks;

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

  /** The peers with an open connection on which a heartbeat has arrived. */
  peers(): PeerId[] {
    return [...this.#up];
  }

  /** Peers with any connection. */
  all(): PeerId[] {
    return [...new Set([...this.#links.values()].map(({ peer }) => peer))];
  }

  /** The connection to use for a peer. */
  connectionTo(peer: PeerId): Connection | undefined {
    return connectionInUse(this.#linksTo(peer));
  }

  /** Whether there is any connection to the peer, even a connection on which no heartbeat has arrived yet. */
  has(peer: PeerId): boolean {
    return this.#linksTo(peer).length > 0;
  }

  /** Number of open connections to a peer. */
  count(peer: PeerId): number {
    return this.#linksTo(peer).length;
  }

  /**
   * Whether this node has just dialled the peer, and a heartbeat has already arrived on that connection. If the peer
   * dials this node at the same time, the peer's connection is then redundant.
   */
  justDialed(peer: PeerId): boolean {
    const since = this.#deps.now() - simultaneousMs;
    return this.#linksTo(peer).some(
      ({ connection, proven, openedAt }) =>
        connection.direction === "outbound" && proven && openedAt >= since,
    );
  }

  /** Aborts all connections to a peer immediately. */
  cut(peer: PeerId, reason: string): void {
    for (const link of this.#linksTo(peer)) abortLink(link, reason);
  }

  /**
   * Aborts the connections to a peer that this node dialled. Connections that the peer dialled are kept, because the
   * peer may still need them.
   */
  release(peer: PeerId, reason: string): void {
    for (const link of this.#linksTo(peer))
      if (link.connection.direction === "outbound") abortLink(link, reason);
  }

  /** Aborts the connections to members that lack the required format. */
  cutOutdated(): void {
    for (const link of [...this.#links.values()])
      if (link.heartbeatStream) this.#checkFormat(link, link.heartbeatStream);
  }

  /** Call for each new connection, inbound or outbound. */
  opened(connection: Connection): void {
    const peer = peerId(connection.remotePeer.toString());
    if (!this.#deps.admits(peer)) {
      // The connection gater accepted the peer, but the peer was removed during the handshake.
      this.#deps.log.info({ peer }, "Closed a connection from a peer that is not a member");
      connection.abort(new Error("not a member"));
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
      pace: new HeartbeatPace(this.#options.heartbeatIntervalMs),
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

  /** Handles an incoming heartbeat stream. The side that dialled the connection opens that stream. */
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

  /** Aborts the connection and returns false, unless both ends support the required format. */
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
    // Check the format before sending the first heartbeat. That keeps an outdated peer from using the connection,
    // because every version waits for a heartbeat before it sends a request or opens a tunnel.
    if (!this.#checkFormat(link, stream)) return;
    link.heartbeatStream = stream;
    stream.addEventListener("message", ({ data }) => {
      // Several heartbeats can arrive together, and the last one counts.
      const intervals = data.subarray().at(-1) || 1;
      link.health.recordHeartbeat(intervals);
      if (!link.proven) this.#prove(link);
      this.#deps.onHeartbeat(link.peer, intervals);
    });
    stream.addEventListener("close", () => abortLink(link, "the pulse ended"));
    this.#sendHeartbeat(link, this.#deps.now());
  }

  #sendHeartbeat({ peer, pace, heartbeatStream }: Link, now: number): void {
    if (heartbeatStream === undefined) return;
    const intervals = pace.take(now, this.#deps.isSlow(peer));
    try {
      if (intervals !== undefined) heartbeatStream.send(Uint8Array.of(intervals));
    } catch {
      // The stream is closing, and its close event will abort the link.
    }
  }

  #prove(link: Link): void {
    link.proven = true;
    if (!this.#links.has(link.id)) return;
    if (!this.#up.has(link.peer)) {
      this.#up.add(link.peer);
      this.#deps.onChange(link.peer, true);
    }
    // Only the end with the lower PeerId closes duplicate connections. Otherwise each end could close a different
    // connection, and no connection would remain.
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
    const now = this.#deps.now();
    const isPunctual = now - this.#tickedAt <= lateAfter * this.#options.heartbeatIntervalMs;
    this.#punctualTicks = isPunctual ? this.#punctualTicks + 1 : 0;
    this.#tickedAt = now;
    for (const link of [...this.#links.values()]) {
      this.#sendHeartbeat(link, now);
      if (link.health.tick(this.#punctualTicks < lateForTicks)) {
        this.#deps.log.debug(
          { peer: link.peer, proven: link.proven },
          "closed a connection to a member, because its heartbeats stopped",
        );
        abortLink(link, "silent");
      }
    }
    this.#deps.onTick(
      [...Map.groupBy(this.#links.values(), ({ peer }) => peer)].flatMap(([peer, links]) => {
        const connection = connectionInUse(links);
        return connection === undefined ? [] : [{ peer, connection }];
      }),
    );
  }

  #linksTo(peer: PeerId): Link[] {
    return [...this.#links.values()].filter((link) => link.peer === peer);
  }
}

function connectionInUse(links: readonly Link[]): Connection | undefined {
  return chooseLink(links.filter((link) => link.proven && !link.retired))?.connection;
}

function abortLink(link: Link, reason: string): void {
  if (link.cut) return;
  link.cut = true;
  link.connection.abort(new Error(reason));
}
