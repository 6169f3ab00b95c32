import { afterEach, beforeEach, expect, it } from "vitest";
import type { Planner } from "#control/engine/controller.ts";
import { admissionPeriodPlanner } from "#features/cluster/mesh/admission-period.ts";
import type { PeerId } from "#ids/ids.ts";
import { endAutomaticAdmission } from "#node/member/admission/invitations.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { merge, peer, silent, type TestNode, TestNodes } from "../../../state/document/fixture.ts";

const start = Date.parse("2026-11-23T12:00:00.000Z");
const { signal } = new AbortController();
const time = (hours: number): number => start + hours * 3_600_000;
const iso = (hours: number): string => new Date(time(hours)).toISOString();
const joined = peer(20);

/** The clocks of the three voters in hours since the start, the leader's first. Null is a voter that does not answer. */
let clocks: [number, number | null, number | null];
let steady: number;
let whileReading: () => void;
let nodes: TestNodes;
let leader: TestNode;
let other: TestNode;
let member: MemberContext;
let planner: Planner;

beforeEach(() => {
  [clocks, steady, whileReading] = [[0, 0, 0], 0, () => undefined];
  nodes = new TestNodes();
  leader = nodes.add({ now: () => time(clocks[0]) });
  other = nodes.add({ now: () => time(clocks[1] ?? 0) });
  const voters = [peer(0), peer(1), peer(2)];
  member = partialMember({
    self: leader.self,
    document: leader.document,
    voters: () => voters,
    journal: { members: () => new Map([[joined, {}]]), tombstones: () => new Map() },
    forward: async (to: PeerId) => {
      whileReading();
      const hours = clocks[voters.indexOf(to)] ?? null;
      if (hours === null) throw new Error("unreachable");
      return { status: 200, body: { type: "sync", metadata: { asOf: iso(hours) } } };
    },
    deps: { now: leader.now, steadyNow: () => steady, store: leader.store, log: silent },
  });
  planner = admissionPeriodPlanner(member);
  leader.document.setAdmission("auto", iso(24));
  merge(leader, other);
});
afterEach(() => nodes.remove());

/** Sets the clocks, and lets the leader work a minute later. */
async function passAt(...hours: typeof clocks): Promise<void> {
  clocks = hours;
  steady += 60_000;
  await planner(signal, 1);
}
const admission = () => leader.document.view().admission;

it.each<[string, typeof clocks, string]>([
  ["all clocks", [25, 25, 25], "approve"],
  ["two clocks, while the third voter is off", [25, 25, null], "approve"],
  ["all clocks except the leader's", [1, 25, 25], "approve"],
  ["only the leader's clock", [25, 1, 1], "auto"],
  ["only another voter's clock", [1, 25, 1], "auto"],
  ["one of two clocks", [25, 1, null], "auto"],
  ["the only clock that can be read", [25, null, null], "auto"],
])("after %s had passed the end and fell back, the mode is as most voters saw it", async (_, hours, mode) => {
  await passAt(...hours);
  for (const back of [2, -1000]) {
    await passAt(back, back, back);
    expect(admission().mode).toBe(mode);
  }
});

it("shortens a period that most voters find dated in the future, once", async () => {
  await passAt(-1000, 1, 1);
  expect(admission().until).toBe(iso(24));
  await passAt(-100, -100, -100);
  await passAt(-99, -99, -99);
  expect(admission()).toMatchObject({ mode: "auto", until: iso(-76) });
});

it.each([
  ["has seemed to end", () => undefined],
  ["was opened on a member that is cut off", () => other.document.setAdmission("auto", null)],
])("a revocation ends a period that %s", (_, arrange) => {
  arrange();
  clocks = [25, 0, 0];
  endAutomaticAdmission(member);
  merge(leader, other);
  clocks = [1, 1, 1];
  expect(admission().mode).toBe("approve");
});

it("keeps what the owner decides while the clocks are read", async () => {
  whileReading = () => leader.document.setAdmission("closed", null);
  await passAt(25, 25, 25);
  expect(admission().mode).toBe("closed");
});

it("yields to a period that the owner has opened since on a member that was cut off, until that ends too", async () => {
  await passAt(25, 25, 25);
  other.document.setAdmission("auto", iso(27));
  merge(leader, other);
  await passAt(26, 26, 26);
  expect(admission()).toMatchObject({ mode: "auto", until: iso(27) });
  await passAt(28, 28, 28);
  await passAt(26, 26, 26);
  expect(admission().mode).toBe("approve");
});

it("does not yield to a concurrent period from before the end", async () => {
  other.document.setAdmission("auto", null);
  await passAt(25, 25, 25);
  merge(leader, other);
  expect(admission().mode).toBe("approve");
});

it("deletes an approval once it has expired for most voters, and keeps a denial and a renewed approval", async () => {
  const approved = () => Object.keys(leader.document.view().approvals).sort();
  for (const node of [peer(5), peer(6), peer(7)]) leader.document.approve(node);
  await passAt(25, 1, 1);
  await passAt(10, 10, 10);
  expect(approved()).toEqual([peer(5), peer(6), peer(7)]);
  leader.document.deny(peer(6));
  leader.document.approve(peer(7));
  await passAt(25, 25, 25);
  await passAt(11, 11, 11);
  expect(approved()).toEqual([peer(6), peer(7)]);
});

it("deletes the tokens that have expired for most voters, except one by which a node has joined", async () => {
  const names = () => Object.values(leader.document.view().tokens).map(([token]) => token?.name);
  const users = { unused: null, fruitless: peer(5), joined };
  for (const [n, [name, user]] of Object.entries(users).entries()) {
    const used = user === null ? null : { peer: user, at: iso(0) };
    leader.document.setToken(String(n).repeat(16), { name, hash: "0".repeat(64), expiresAt: iso(3), used });
  }
  await passAt(25, 1, 1);
  expect(names()).toEqual(["unused", "fruitless", "joined"]);
  await passAt(4, 4, 4);
  expect(names()).toEqual(["fruitless", "joined"]);
  await passAt(25, 25, 25);
  expect(names()).toEqual(["joined"]);
});
