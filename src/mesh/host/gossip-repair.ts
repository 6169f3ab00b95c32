import type { Connection, Stream, Topology } from "@libp2p/interface";

/** The number of heartbeat intervals for which gossip may be broken on a connection before its streams are replaced. */
const firstResetTicks = 3;
/** The wait doubles up to this number of heartbeats, so that a slow link has time to open the new streams. */
const longestWaitTicks = 60;

export interface GossipRepairDeps {
  readonly protocols: readonly string[];
  /** The callbacks by which libp2p reports peers to gossipsub. */
  readonly topologies: () => Iterable<Topology>;
  readonly onReset: (connection: Connection) => void;
}

/**
 * gossipsub has one stream in each direction per peer, and sends its subscriptions only when it opens its stream. If
 * an older connection closes after a newer one has opened, it drops a stream or forgets the peer's subscriptions, and
 * restores neither. This repair needs only the library's behaviour at the other end, so one side is enough.
 */
export class GossipRepair {
  readonly #deps: GossipRepairDeps;
  readonly #broken = new WeakMap<Connection, { readonly ticks: number; readonly resetAt: number }>();

  constructor(deps: GossipRepairDeps) {
    this.#deps = deps;
  }

  /** Call at each heartbeat, with the connection in use and whether gossipsub knows that peer's subscriptions. */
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
      // This opens our stream if there is none. The peer answers a new stream by opening its own, if it has none.
      for (const topology of this.#deps.topologies()) {
        void topology.onConnect?.(connection.remotePeer, connection);
      }
    }
  }

  /** The next heartbeat opens the new streams, because gossipsub drops the peer again when it notices the abort. */
  #reset(connection: Connection, streams: readonly Stream[]): void {
    this.#deps.onReset(connection);
    for (const topology of this.#deps.topologies()) void topology.onDisconnect?.(connection.remotePeer);
    // The peer keeps using a stream that we only close, and so would never send its subscriptions again.
    for (const stream of streams) {
      if (stream.direction === "inbound") stream.abort(new Error("gossip is restarted"));
    }
  }
}

/** A peer that forgets this node closes its end of both streams, which is the only sign of that here. */
function isOpenAtBothEnds({ writeStatus, remoteWriteStatus }: Stream): boolean {
  return writeStatus === "writable" && remoteWriteStatus === "writable";
}
