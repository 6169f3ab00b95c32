import { expect, it } from "vitest";
import { kinds, laneOf, lanes, laneWithout } from "#control/decisions.ts";
import { entryId, type PeerId, peerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";

const [here, away] = ["a", "b"].map((letter) => peerId(`12D3KooW${letter.repeat(44)}`)) as [PeerId, PeerId];

const entry = (kind: string, agent: PeerId | null): Entry => {
  const number = { generation: 1, revision: 5 };
  return {
    ...{ id: entryId("5-a"), kind, body: {}, agent, state: "open", number, handed: true, result: null },
    ...{ reason: "", openedAt: "", closedAt: null, openedNumber: number },
  };
};

it("lets hosts have their monitors while one that is being given one is away", () => {
  const lane = laneWithout((peer) => peer === away);
  expect(lane(entry(kinds.monitor, here))).toBe(lanes.monitors);
  expect(lane(entry(kinds.monitor, away)).startsWith(lanes.quorum)).toBe(false);
  // What else is decided on the seats waits for what is open.
  expect(lane(entry(kinds.voter, away))).toBe(lanes.votes);
  expect(lane(entry(kinds.monitorOut, null))).toBe(laneOf(entry(kinds.monitorOut, null)));
});
