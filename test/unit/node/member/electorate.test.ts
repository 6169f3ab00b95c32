import { beforeEach, describe, expect, it } from "vitest";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import {
  electorateOf,
  handleElectorate,
  limitVoters,
  relayedFor,
  requireElectable,
  settingsOf,
} from "#node/member/voting/electorate.ts";
import type { Draft, Entry } from "#state/journal/types.ts";
import { partialMember } from "#test/support/partial-member.ts";

const [n1, n2, n3] = ["a", "b", "c"].map((letter) => peerId(`12D3KooW${letter.repeat(44)}`)) as [
  PeerId,
  PeerId,
  PeerId,
];
const { signal } = new AbortController();
let now = 0;
const pass = (): void => {
  now += 300;
};
const refused = { code: "SETTING_REFUSED", message: expect.stringContaining("run this command on n1 or n2") };
let entries: Entry[];
let runtime: MemberContext;

beforeEach(() => {
  entries = [];
  runtime = partialMember({
    self: n1,
    deps: { steadyNow: () => now, events: { next: async () => pass() } },
    journal: {
      entries: () => entries,
      members: () => new Map([n1, n2, n3].map((peer, n) => [peer, { handle: `n${n + 1}` }])),
    },
    // Everybody can write this.
    document: { view: () => ({ settings: { voters: "n3", "grace.monitor": "300" }, labels: {}, nodes: {} }) },
    quorum: { report: () => ({ holder: n1 }) },
    voters: () => [n1, n2],
    voter: {
      decide: async (draft: Draft) => void entries.push({ ...draft, state: "open" } as unknown as Entry),
    },
  });
});

describe("who may vote", () => {
  it("is everybody, until a voter says otherwise", async () => {
    expect(electorateOf(entries)).toBeNull();
    expect(settingsOf(runtime)).toEqual({ "grace.monitor": "300" });
    await limitVoters(runtime, "n1, n2", signal);
    expect([...(electorateOf(entries) ?? [])]).toEqual([n1, n2]);
    expect(settingsOf(runtime)).toEqual({ "grace.monitor": "300", voters: "n1,n2" });
    const named = (id: PeerId) => [{ id, name: "it" }];
    expect(() => requireElectable(runtime, named(n2))).not.toThrow();
    expect(() => requireElectable(runtime, named(n3))).toThrow("it is not allowed to be a voter");
    await expect(limitVoters(runtime, "n9", signal)).rejects.toMatchObject({ code: "NOT_FOUND" });
    await limitVoters(runtime, null, signal);
    expect(electorateOf(entries)).toBeNull();
  });

  it("accepts the repetition of a request that has cost its sender the vote", async () => {
    await handleElectorate(runtime, n2, { peers: [n1, n3] });
    const later = { ...runtime, voters: () => [n1, n3] };
    await handleElectorate(later, n2, { peers: [n1, n3] });
    await expect(handleElectorate(later, n2, { peers: [n1] })).rejects.toMatchObject({
      code: "SETTING_REFUSED",
    });
    expect(entries).toHaveLength(1);
  });

  it("cannot be changed by a voter that is being revoked", async () => {
    entries.push({
      kind: "member.expel",
      body: { peer: n2, leaving: "moving" },
      state: "done",
    } as unknown as Entry);
    await expect(handleElectorate(runtime, n2, { peers: [n2] })).rejects.toMatchObject({
      code: "MEMBER_LEAVING",
    });
    expect(electorateOf(entries)).toBeNull();
  });

  it("is not for other members to say, neither by themselves nor by a voter's API", async () => {
    const relayed = relayedFor.run(n3, () => limitVoters(runtime, "n3", signal));
    await expect(relayed).rejects.toMatchObject(refused);
    await expect(handleElectorate(runtime, n3, { peers: [n3] })).rejects.toMatchObject(refused);
    await expect(limitVoters({ ...runtime, self: n3 }, "n3", signal)).rejects.toMatchObject(refused);
    expect(entries).toEqual([]);
    await relayedFor.run(n2, () => limitVoters(runtime, "n1", signal));
    expect(entries).toHaveLength(1);
  });
});
