import type { Connection, Stream, Topology } from "@libp2p/interface";

/** If gossip on a connection stays broken for this many heartbeat intervals, the gossip streams are reset. */
const firstResetTicks = 3;
/**
 * While gossip on a connection stays broken, the gossip streams are reset repeatedly. The wait between two resets
 * doubles each time, so that a slow link has time to open new streams. This is the longest wait, in heartbeat
 * intervals.
 */
const longestWaitTicks = 60;

export interface GossipRepairDeps {
  readonly protocols: readonly string[];
  /** The callbacks by which libp2p reports peers to gossipsub. */
  readonly topologies: () => Iterable<Topology>;
  readonly onReset: (connection: Connection) => void;
}

/**
 * Works around a bug in gossipsub. gossipsub has one stream in each direction per peer, and sends its subscriptions
 * only when it opens its outbound stream. If an older connection to a peer closes after a newer connection has opened,
 * gossipsub drops a stream or forgets the peer's subscriptions, and never recovers. The repair works even if the peer
 * runs plain gossipsub without this class.
 */
export class GossipRepair {
  readonly #deps: GossipRepairDeps;
  readonly #broken = new WeakMap<Connection, { readonly ticks: number; readonly resetAt: number }>();

  constructor(deps: GossipRepairDeps) {
    this.#deps = deps;
  }

  /**
   * Repairs gossip on a connection if necessary. Call this at each heartbeat. `isSubscribed` says whether gossipsub
   * knows the subscriptions of the connection's peer.
   */
  check(connection: Connection, isSubscribed: boolean): void {
    const streams = connection.streams.filter(({ protocol }) => this.#deps.protocols.includes(protocol));
    const openDirections = new Set(streams.filter(isOpenAtBothEnds).map(({ direction }) => direction));
    if (isSubscribed && openDirections.size === 2) {
      this.#broken.delete(connection);
      return;
    }
    const before = this.#broken.get(connection) ?? { ticks: 0, resetAt: firstResetTicks };
    const ticks = before.ticks + 1;
    const isDue = ticks === before.resetAt;
    const resetAt = isDue ? ticks + Math.min(ticks, longestWaitTicks) : before.resetAt;
    this.#broken.set(connection, { ticks, resetAt });
    if (isDue) this.#reset(connection, streams);
    else {
      // Tell gossipsub again that the peer has connected. gossipsub then opens its outbound stream to the peer if that
      // stream is missing. When the peer sees the new stream, the peer also opens its own outbound stream if necessary.
      for (const topology of this.#deps.topologies()) {
        void topology.onConnect?.(connection.remotePeer, connection);
      }
    }
  }

  /**
   * Closes the gossip streams of a connection. New streams are opened only at the next heartbeat, and not here. When
   * gossipsub later notices the aborted streams, it forgets the peer a second time, which would undo an immediate
   * reconnect.
   */
  #reset(connection: Connection, streams: readonly Stream[]): void {
    this.#deps.onReset(connection);
    for (const topology of this.#deps.topologies()) void topology.onDisconnect?.(connection.remotePeer);
    // Abort the inbound stream instead of closing it. The peer would keep using a stream that is only closed at this
    // end, and so would never send its subscriptions again.
    for (const stream of streams) {
      if (stream.direction === "inbound") stream.abort(new Error("gossip is restarted"));
    }
  }
}

/**
 * Whether both ends can still write to a gossip stream. When the peer's gossipsub forgets this node, the peer closes
 * its end of both gossip streams. The stream's `remoteWriteStatus` is the only sign of that on this node.
 */
function isOpenAtBothEnds({ writeStatus, remoteWriteStatus }: Stream): boolean {
  return writeStatus === "writable" && remoteWriteStatus === "writable";
}
