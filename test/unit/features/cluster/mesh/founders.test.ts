import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { endFounding, unconfirmedFounders } from "#features/cluster/mesh/founders.ts";
import * as report from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { peer, type TestNode, TestNodes } from "../../../state/document/fixture.ts";

const { signal } = new AbortController();
const [own, stranger] = [peer(0), peer(1)];
let nodes: TestNodes;
let document: TestNode["document"];
let member: MemberContext;
let pools: { name: string; applications: string[] }[];

beforeEach(() => {
  nodes = new TestNodes();
  ({ document } = nodes.add());
  pools = [{ name: ".mgr", applications: ["mgr"] }];
  vi.spyOn(report, "currentAdmissionPlan").mockReturnValue({ steps: [], pending: [], conflicts: [] });
  const members = new Map([own, stranger].map((id, index) => [id, { name: `n${index + 1}` }]));
  member = partialMember({
    document,
    journal: { members: () => members, entries: () => [] },
    presence: { stateOf: () => "alive" },
    publicAddress: () => null,
    cephView: { maps: { pools } },
    voter: { generation: 1 },
    deps: {},
  });
  // The founding period is over.
  document.setAdmission("approve", null);
});
afterEach(() => {
  vi.restoreAllMocks();
  return nodes.remove();
});

it("asks about the members of an empty cluster until all of them are confirmed", async () => {
  for (const confirmed of [[], [own]]) {
    expect(await endFounding(member, confirmed, signal)).toMatchObject({ areConfirmed: false });
    expect(unconfirmedFounders(member)).toMatchObject([{ name: "n1" }, { name: "n2" }]);
  }
  expect(await endFounding(member, [own, stranger], signal)).toMatchObject({ areConfirmed: true });
  expect(unconfirmedFounders(member)).toBeNull();
});

it.each([
  ["a pool exists", () => pools.push({ name: "data", applications: [] })],
  ["the owner admits every machine", () => document.setAdmission("auto", null, { isChosen: true })],
])("does not ask if %s", (_, arrange) => {
  arrange();
  expect(unconfirmedFounders(member)).toBeNull();
});
