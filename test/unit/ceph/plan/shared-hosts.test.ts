import { expect, it } from "vitest";
import type { CrushRule, Pool } from "#ceph/command/commands.ts";
import { sharedHosts } from "#ceph/plan/shared-hosts.ts";

const rules: CrushRule[] = [
  { id: 0, name: "replicated_rule", failureDomain: "host" },
  { id: 1, name: "microceph_auto_osd", failureDomain: "osd" },
  { id: 2, name: "microceph_auto_host", failureDomain: "host" },
  { id: 3, name: "theirs", failureDomain: "osd" },
];
const pool = (name: string, crushRule: number, size = 3): Pool => ({
  ...{ id: 1, name, size, minSize: 2, crushRule, pgNum: 32, pgNumSoon: 32, erasure: false, applications: [] },
});
/** So many OSDs on each host. */
const osds = (...counts: number[]): { host: string }[] =>
  counts.flatMap((count, n) => Array.from({ length: count }, () => ({ host: `n${n}` })));

it.each([
  ["one disk on each host", [pool("a", 1)], osds(1, 1, 1), []],
  ["one host", [pool("a", 1)], osds(4), []],
  ["a rule over hosts", [pool("a", 2)], osds(2, 2, 2), []],
  ["a single copy", [pool("a", 1, 1)], osds(2, 2, 2), []],
  [
    "our rule over disks, with hosts enough",
    [pool("a", 1), pool("b", 1)],
    osds(2, 1, 1),
    [{ pools: ["a", "b"], hosts: 3, mendedBy: "domain" }],
  ],
  [
    "a user's rule over disks",
    [pool("a", 3)],
    osds(2, 2, 2),
    [{ pools: ["a"], hosts: 3, mendedBy: { rule: "microceph_auto_host" } }],
  ],
  [
    "two hosts, of which one can have all copies",
    [pool("a", 1)],
    osds(3, 1),
    [{ pools: ["a"], hosts: 2, mendedBy: "hosts" }],
  ],
  ["two hosts, of which none can", [pool("a", 1)], osds(2, 2), []],
] as const)("copies on one host: %s", (_what, pools, there, found) => {
  expect(sharedHosts(pools, rules, there)).toEqual(found);
});

it("counts only the hosts that have a pool's device class", () => {
  const rule = { id: 4, name: "microceph_auto_osd_ssd", failureDomain: "osd", deviceClass: "ssd" };
  const ssds = osds(3, 1).map((osd) => ({ ...osd, deviceClass: "ssd" }));
  expect(sharedHosts([pool("a", 4)], [...rules, rule], [...osds(1, 1, 1), ...ssds])).toEqual([
    { pools: ["a"], hosts: 2, mendedBy: "class" },
  ]);
  expect(sharedHosts([pool("a", 4)], [...rules, rule], [...osds(1, 1, 1), ...ssds.slice(0, 3)])).toEqual([
    { pools: ["a"], hosts: 1, mendedBy: "class" },
  ]);
});
