import { expect, it } from "vitest";
import { compareNodes, type Examined } from "#features/monitoring/doctor/compare.ts";

const node = (name: string, seen: Partial<Examined["seen"]> = {}, aheadMs = 0): Examined => ({
  ...{ name, aheadMs, slackMs: 10 },
  seen: {
    room: { path: "/var/lib/microceph", freeBytes: 20 * 2 ** 30, totalBytes: 100 * 2 ** 30 },
    ...{ mtu: 1500, unreached: [], truncated: [], unheard: [] },
    ...seen,
  },
});

const found = (...nodes: Examined[]): string[] =>
  compareNodes(nodes, (peer) => `<${peer}>`).map(({ code, text }) => `${code}: ${text}`);

it("finds nothing where all is well", () => {
  expect(found(node("n1"), node("n2", {}, 60), node("n3", {}, -60))).toEqual([]);
});

it.each<[string, Examined[], RegExp]>([
  [
    "clocks that differ",
    [node("n1"), node("n2", {}, 3_210)],
    /^CLOCKS_DIFFER: the clock of n2 is 3\.2 s ahead/,
  ],
  ["a clock that is behind", [node("n1", {}, -200)], /^CLOCKS_DIFFER: the clock of n1 is 190 ms behind/],
  [
    "a full disk",
    [node("n1", { room: { path: "/x", freeBytes: 2 ** 30, totalBytes: 10 * 2 ** 30 } })],
    /^LITTLE_ROOM: n1 has only 1\.0 GiB free in \/x/,
  ],
  [
    "a large disk that is nearly full",
    [node("n1", { room: { path: "/x", freeBytes: 4 * 2 ** 30, totalBytes: 100 * 2 ** 30 } })],
    /^LITTLE_ROOM/,
  ],
  [
    "a blocked port",
    [node("n1", { unreached: [{ what: "mon.n2", address: "10.0.0.2:3300" }] })],
    /^PORT_BLOCKED: n1 cannot connect to mon\.n2 at 10\.0\.0\.2:3300/,
  ],
  ["packets of different sizes", [node("n1", { mtu: 9000 }), node("n2")], /^MTU_DIFFERS: .*n1 9000, n2 1500/],
  [
    "large packets that get lost",
    [node("n1", { truncated: ["10.0.0.2"] })],
    /^PACKETS_LOST: packets of 1500/,
  ],
  [
    "multicast that does not arrive",
    [node("n1", { unheard: ["p2"] })],
    /^MULTICAST_LOST: n1 receives no multicast from <p2>, so/,
  ],
  [
    "multicast that goes nowhere, once for each node",
    [node("n1", { unheard: ["p2", "p3", "p4", "p5", "p6"] })],
    /^MULTICAST_LOST: n1 receives no multicast from <p2>, <p3>, <p4> and 2 more, so/,
  ],
])("finds %s", (_what, nodes, expected) => {
  expect(found(...nodes)).toEqual([expect.stringMatching(expected)]);
});
