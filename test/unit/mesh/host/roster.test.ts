import { describe, expect, it } from "vitest";
import type { PeerId } from "#ids/ids.ts";
import { Roster } from "#mesh/host/roster.ts";
import { peer } from "../membership/fixtures.ts";

const self = peer("a");
const contactOf = (id: PeerId) => ({ peer: id, addresses: ["10.77.0.12"], port: 7001 });

function rosterOf(...members: PeerId[]): Roster {
  const roster = new Roster(self);
  roster.setMembers(new Map(members.map((id) => [id, contactOf(id)])));
  return roster;
}

describe("Roster", () => {
  it("admits members, not itself, not strangers", () => {
    const roster = rosterOf(self, peer("b"));
    expect([self, peer("b"), peer("c")].map((id) => roster.admits(id))).toEqual([false, true, false]);
    expect(roster.contacts()).toEqual([contactOf(peer("b"))]);
  });

  it("never again admits one that is denied", () => {
    const roster = rosterOf(peer("b"));
    roster.deny(peer("b"));
    expect(roster.admits(peer("b"))).toBe(false);
    roster.setMembers(new Map([[peer("b"), contactOf(peer("b"))]]));
    expect(roster.admits(peer("b"))).toBe(false);
    expect(roster.contacts()).toEqual([]);
  });
});
