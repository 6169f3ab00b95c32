import { foundKind } from "#control/monitors/origin.ts";
import { type PeerId, peerId } from "#ids/ids.ts";

export const adoptedFsid = "00000000-1111-4222-8333-444444444444";
export const [n1, n2, n3] = ["a", "b", "c"].map((letter) => peerId(`12D3KooW${letter.repeat(44)}`)) as [
  PeerId,
  PeerId,
  PeerId,
];
const monitors = [{ name: "n1", addresses: [{ type: "v2", address: "192.0.2.1:3300" }] }];

/** What n1 knows of a cluster of three living members. Tests add to `entries` and `nodes`. */
export function adoptedMember(origin: object = { adopted: { fsid: adoptedFsid, monitors } }) {
  const entries: object[] = [{ kind: foundKind, state: "done", body: origin }];
  const nodes: Record<string, object> = {};
  const members = new Map(
    [n1, n2, n3].map((peer, n) => [
      peer,
      { handle: `n${n + 1}`, name: `n${n + 1}`, certificate: { decision: n } },
    ]),
  );
  return {
    entries,
    nodes,
    self: n1,
    handle: "n1",
    journal: { entries: () => entries, members: () => members },
    document: { view: () => ({ nodes, labels: {}, services: {}, settings: {} }) },
    presence: {
      stateOf: () => "alive",
      view: () => new Map([n2, n3].map((peer) => [peer, { state: "alive" }])),
    },
  };
}
