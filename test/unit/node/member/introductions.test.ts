import { beforeEach, describe, expect, it } from "vitest";
import { type PeerId, peerId } from "#ids/ids.ts";
import { Introductions, strandedMs } from "#node/member/admission/introductions.ts";

const peer = (n: number): PeerId => peerId(`12D3KooW${String.fromCharCode(65 + n).repeat(44)}`);
let now = 0;
beforeEach(() => {
  now = 1_000;
});

describe("introductions by certificate", () => {
  it("count only after a minute without a majority of the voters, from the start on", () => {
    const introductions = new Introductions(() => now);
    now += strandedMs - 1;
    introductions.reach(false);
    expect(introductions.isStranded).toBe(false);
    now += 1;
    expect(introductions.isStranded).toBe(true);
    introductions.reach(true);
    expect(introductions.isStranded).toBe(false);
    // The minute begins anew with each loss.
    now += 10 * strandedMs;
    introductions.reach(false);
    expect(introductions.isStranded).toBe(false);
    now += strandedMs;
    introductions.reach(false);
    expect(introductions.isStranded).toBe(true);
  });

  it("are kept for the last ones, each where it was seen last", () => {
    const introductions = new Introductions(() => now);
    const of = (text: string): PeerId => peerId(`12D3KooW${text.padEnd(44, "x")}`);
    const contact = (who: PeerId, address: string) => ({ peer: who, addresses: [address], port: 7444 });
    const keys = new Set(["one", "two"]);
    introductions.note(contact(peer(0), "10.0.0.1"), keys);
    introductions.note(contact(peer(1), "10.0.0.2"), keys);
    introductions.note(contact(peer(0), "10.0.0.3"), keys);
    expect(introductions.contacts).toEqual([contact(peer(1), "10.0.0.2"), contact(peer(0), "10.0.0.3")]);
    for (let n = 0; n < 63; n += 1)
      introductions.note(contact(of(`n${"abcdefgh"[n >> 3]}${"abcdefgh"[n & 7]}`), "10.0.0.9"), keys);
    expect(introductions.contacts).toHaveLength(64);
    expect(introductions.contacts[0]?.peer).toBe(peer(0));
  });

  it("count by the key in use, or by one that took its place since", () => {
    const introductions = new Introductions(() => now);
    const contact = { peer: peer(0), addresses: ["10.0.0.1"], port: 7444 };
    introductions.note(contact, new Set(["new", "known"]));
    expect(introductions.members("known")).toEqual([]);
    now += strandedMs;
    expect(introductions.members("known")).toEqual([contact]);
    expect(introductions.members("another")).toEqual([]);
  });
});
