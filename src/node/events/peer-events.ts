import type { NeighbourReport } from "#mesh/membership/neighbour-report.ts";
import type { EventLog, NewEvent } from "./event-log.ts";

type DiscoveredPeer = Pick<NeighbourReport, "peer" | "name" | "address" | "state">;

/** Emits an event when a node outside the cluster appears in, or disappears from, the lobbies of the members. */
export class DiscoveredPeers {
  readonly #events: Pick<EventLog, "emitAll">;
  #seen: ReadonlyMap<string, DiscoveredPeer> = new Map();

  constructor(events: Pick<EventLog, "emitAll">) {
    this.#events = events;
  }

  /** Takes the full list of nodes that any member currently sees. */
  update(peers: Iterable<DiscoveredPeer>): void {
    const now = new Map([...peers].map((one) => [one.peer as string, one]));
    const before = this.#seen;
    this.#seen = now;
    this.#events.emitAll(peerEvents(before, now));
  }
}

export function peerEvents(
  before: ReadonlyMap<string, DiscoveredPeer>,
  after: ReadonlyMap<string, DiscoveredPeer>,
): NewEvent[] {
  return [
    ...[...before.values()]
      .filter(({ peer }) => !after.has(peer))
      .map(({ peer, name }): NewEvent => ({ type: "peer.lost", data: { peer, name } })),
    ...[...after.values()]
      .filter(({ peer }) => !before.has(peer))
      .map(({ peer, name, address, state }): NewEvent => {
        return { type: "peer.seen", data: { peer, name, address, state } };
      }),
  ];
}
