import type { NeighbourReport } from "../../mesh/membership/neighbour-report.ts";
import type { EventLog, NewEvent } from "./event-log.ts";

type DiscoveredPeer = Pick<NeighbourReport, "peer" | "name" | "address" | "state">;

/** Nodes beyond the own cluster that some member sees in its lobby: told when they come and go. */
export class DiscoveredPeers {
  readonly #events: Pick<EventLog, "emitAll">;
  #seen: ReadonlyMap<string, DiscoveredPeer> = new Map();

  constructor(events: Pick<EventLog, "emitAll">) {
    this.#events = events;
  }

  /** All that are seen now, by whomever. */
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
