import { expect, it } from "vitest";
import { measureParts } from "#features/monitoring/bench/bench-job.ts";
import { checkBenchable, choosePool, linkPairs } from "#features/monitoring/bench/bench-plan.ts";
import { bottlenecks, suspectLinks } from "#features/monitoring/bench/bottleneck.ts";
import type { DiskResult, LinkResult } from "#features/monitoring/bench/contract.ts";

const nodes = ["n1", "n2", "n3"];
const disks = (latencies: readonly number[], rates = [400, 400, 400]): DiskResult[] =>
  latencies.map((latencyMs, osd) => ({
    osd,
    node: `n${osd + 1}`,
    path: "/dev/sdb",
    latencyMs,
    bytesPerSecond: (rates[osd] ?? 0) * 1e6,
  }));
const links = (megabits: (pair: string) => number, latencyMs = 0.2): LinkResult[] =>
  linkPairs(nodes).map(([from, to]) => ({
    from,
    to,
    network: "public",
    latencyMs,
    bytesPerSecond: (megabits(`${from} ${to}`) * 1e6) / 8,
  }));
const gigabit = links(() => 940);
const fast = disks([0.11, 0.11, 0.11]);

it.each<[DiskResult[], LinkResult[], number, string]>([
  [
    disks([0.11, 11.1, 0.11]),
    gigabit,
    13,
    "osd.1 on n2 completes 90 synchronous writes a second, compared with 9,100 for the other disks; the slow disk limits every pool that uses it.",
  ],
  [disks([10, 10, 0.1]), gigabit, 13, "osd.0 on n1 and osd.1 on n2 complete 100 synchronous writes a second"],
  [
    disks([1, 1, 1], [400, 400, 35]),
    gigabit,
    2,
    "osd.2 on n3 writes 35 MB/s, compared with 400 for the other disks;",
  ],
  [
    fast,
    links((pair) => (pair.includes("n3") ? 94 : 940)),
    1,
    "The network link of n3 carries 94 Mbit/s, compared with 940 Mbit/s for the other links;",
  ],
  [fast, links((pair) => (pair === "n1 n2" ? 94 : 940)), 1, "The network from n1 to n2 carries 94 Mbit/s"],
  [
    fast,
    links((pair) => (pair.startsWith("n3") ? 94 : pair === "n1 n2" ? 1500 : 12_000)),
    1,
    "The network link of n3 carries 94 Mbit/s, compared with 12,000 Mbit/s for the other links;",
  ],
  [disks([2.5, 50, 0.5]), gigabit, 60, "osd.1 on n2 completes 20 synchronous writes a second"],
  [
    fast,
    [...gigabit, ...links(() => 94).map((link): LinkResult => ({ ...link, network: "cluster" }))],
    1,
    "The cluster network carries only 94 Mbit/s between the members",
  ],
  [fast, links(() => 94), 1, "The network carries only 94 Mbit/s between the members"],
  [disks([0.1, 0.9, 0.1]), gigabit, 9, "Small writes are limited by the processors or by other load"],
  [disks([20, 25, 20]), gigabit, 30, "Small writes are limited by the disks, which complete 40 synchronous"],
  [fast, links(() => 940, 5), 11, "Small writes are limited by the network, where a round trip takes 5 ms."],
  [fast, gigabit, 1, "the network (120 MB/s) is slower than the disks of a host (400 MB/s)"],
  [
    fast,
    links((pair) => (pair === "n1 n2" ? 4000 : 24_000)),
    1,
    "the limit is the speed of one host's disks (400 MB/s)",
  ],
  [fast, [], 0.2, "No disk or link is much slower than the others."],
])("names the bottleneck, case %#", (disks, links, latencyMs, sentence) => {
  const client = { node: "n1", pool: "data", latencyMs, writeBytesPerSecond: 1, readBytesPerSecond: 1 };
  expect(bottlenecks({ disks, links, client }).join("\n")).toContain(sentence);
});

it("measures a suspect again, so that a link that was busy for a moment is not blamed", async () => {
  const first = links((pair) => (pair.startsWith("n3") || pair === "n1 n2" ? 94 : 940));
  const second = links((pair) => (pair.startsWith("n3") ? 80 : 940));
  const calls = first.map(() => 0);
  const measurements = first.map((_, index) => async () => {
    calls[index] = (calls[index] ?? 0) + 1;
    return (calls[index] === 1 ? first : second)[index] ?? null;
  });
  const measured = await measureParts(measurements, suspectLinks);
  expect(calls).toEqual([2, 1, 1, 1, 2, 2]);
  expect(bottlenecks({ disks: fast, links: measured, client: null })).toEqual([
    expect.stringContaining("The network link of n3 carries 94 Mbit/s"),
  ]);
});

it("measures each member of a large cluster against its two neighbours", () => {
  expect(
    linkPairs([1, 2, 3, 4, 5])
      .map((pair) => pair.join(""))
      .join(" "),
  ).toBe("12 15 21 23 32 34 43 45 51 54");
});

it("prefers the user's pool with the most placement groups, and refuses an unknown one", () => {
  const pools = [
    { name: ".nfs", pgNum: 64 },
    { name: "small", pgNum: 8 },
    { name: "large", pgNum: 32 },
  ];
  expect(choosePool(pools, undefined)).toBe("large");
  expect(() => choosePool(pools, "other")).toThrow("there is no pool other");
});

it("refuses to write to a cluster that is nearly full", () => {
  const check = {
    code: "OSD_NEARFULL",
    severity: "HEALTH_WARN",
    message: "",
    count: 1,
    muted: false,
  } as const;
  const osds = { total: 3, up: 3, in: 3 };
  expect(() => checkBenchable({ osds, health: { status: "HEALTH_WARN", checks: [check] } })).toThrow(
    "nearly full",
  );
});
