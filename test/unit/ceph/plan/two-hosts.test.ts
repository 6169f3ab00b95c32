import { describe, expect, it } from "vitest";
import {
  type LayoutFacts,
  type LayoutPool,
  type PlacedOsd,
  planLayout,
  poolsToConvert,
  targetForSize,
} from "#ceph/plan/two-hosts.ts";

const byOsd = "microceph_auto_osd";
const byHost = "microceph_auto_host";
const twoHosts = "microceph_two_hosts";

/** One OSD for each host name. A name that ends in `!` is an OSD that is down. */
function osdsOn(hosts: string): PlacedOsd[] {
  return hosts
    .split(" ")
    .map((host) => ({ host: host.replace("!", ""), up: !host.endsWith("!"), reweight: 1, crushWeight: 1 }));
}

function pool(name: string, rule = byOsd, size = rule === twoHosts ? 4 : 3): LayoutPool {
  return { name, rule, size, internal: name === ".mgr" };
}

const fresh: LayoutFacts = {
  members: 3,
  osds: osdsOn("a a b b"),
  pools: [pool(".mgr")],
  defaultRule: byOsd,
  defaultSize: 3,
  mayEnter: true,
  isProvisional: false,
};

describe("entering the two-host layout", () => {
  it("converts Ceph's own pool in a cluster that has no other pool", () => {
    expect(planLayout(fresh)).toMatchObject({ layout: "two-hosts", defaults: true, pools: [".mgr"] });
  });

  it("moves no data in a cluster that is in use", () => {
    const step = planLayout({ ...fresh, pools: [pool(".mgr"), pool("data", "operators_rule")] });
    expect(step).toMatchObject({ layout: "two-hosts", defaults: true, pools: [] });
  });

  it.each<[string, Partial<LayoutFacts>]>([
    ["there is no witness", { members: 2 }],
    ["a host has one disk", { osds: osdsOn("a a a b") }],
    ["a third host with disks is down", { osds: osdsOn("a a b b c!") }],
    ["an OSD is down", { osds: osdsOn("a a b b!") }],
    ["the operator chose a default size", { defaultSize: 2 }],
    ["the operator chose a default rule", { defaultRule: "operators_rule" }],
    ["the operator chose another layout", { mayEnter: false }],
  ])("does not happen if %s", (_why, change) => {
    expect(planLayout({ ...fresh, ...change })).toBeNull();
  });
});

describe("leaving the two-host layout", () => {
  const pools = [pool(".mgr", twoHosts), pool("data", twoHosts)];
  const inUse: LayoutFacts = { ...fresh, pools, defaultRule: twoHosts, defaultSize: 4 };
  const grown: LayoutFacts = { ...inUse, osds: osdsOn("a a b b c") };

  it("does not happen when a host fails", () => {
    expect(planLayout({ ...inUse, osds: osdsOn("a a b! b!") })).toBeNull();
  });

  it("changes only the defaults when a third host gets a disk", () => {
    expect(planLayout(grown)).toMatchObject({ layout: "three-replicas", defaults: true, pools: [] });
    expect(planLayout({ ...grown, defaultRule: byHost, defaultSize: 3 })).toBeNull();
  });

  it("is complete, without a question, while the cluster is still being set up", () => {
    expect(planLayout({ ...grown, isProvisional: true })?.pools).toEqual([".mgr", "data"]);
  });

  it("takes Ceph's own pool along once no other pool is left", () => {
    const step = planLayout({
      ...grown,
      defaultRule: byHost,
      pools: [pool(".mgr", twoHosts), pool("data", byHost)],
    });
    expect(step).toMatchObject({ defaults: false, pools: [".mgr"] });
  });

  it("never converts the operator's pools because a disk is gone", () => {
    const step = planLayout({ ...inUse, osds: osdsOn("a a b"), isProvisional: true });
    expect(step).toMatchObject({ defaults: true, pools: [] });
  });
});

it("converts only pools that a failed host would stop, and that the operator did not place", () => {
  const pools = [
    pool("usual"),
    pool("short-of-a-host", byHost),
    pool("pair", byOsd, 2),
    pool("half-converted", twoHosts, 3),
    pool("mirrored", byHost, 2),
    pool("single", byOsd, 1),
    pool("five", byOsd, 5),
    pool("own", "operators_rule"),
    pool("converted", twoHosts),
  ];
  const names = poolsToConvert("two-hosts", pools).map(({ name }) => name);
  expect(names).toEqual(["usual", "short-of-a-host", "pair", "half-converted"]);
});

it.each([
  [4, "a a b b", twoHosts, 2],
  [2, "a a b b", byHost, 1],
  [3, "a a b b", byOsd, 2],
  [3, "a a b b c", byHost, 2],
])(
  "gives a two-host pool with %i replicas on %s the rule %s and min_size %i",
  (size, hosts, rule, minSize) => {
    expect(targetForSize(twoHosts, size, osdsOn(hosts))).toEqual({ rule, size, minSize });
  },
);
