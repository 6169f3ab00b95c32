import { describe, expect, it } from "vitest";
import { type CrushFacts, planFailureDomain } from "#ceph/plan/failure-domain.ts";
import { minSizeFor, type ProfileFacts, planPoolProfile } from "#ceph/plan/pool-profile.ts";

const limits = { settleMs: 5_000 };

function hosts(count: number): CrushFacts["osds"] {
  return Array.from({ length: count }, (_, n) => ({ host: `n${n + 1}`, rack: null }));
}

function crush(change: Partial<CrushFacts>): CrushFacts {
  return {
    defaultRule: "microceph_auto_osd",
    spec: { level: "auto", downgrade: false },
    pools: [
      { name: ".mgr", rule: "microceph_auto_osd", size: 3 },
      { name: "mine", rule: "custom", size: 3 },
    ],
    osds: hosts(3),
    stableMs: 60_000,
    ...change,
  };
}

describe("planFailureDomain", () => {
  it("steps from osd to host at three hosts and takes only our pools along", () => {
    expect(planFailureDomain(crush({}), limits).next).toMatchObject({
      from: "osd",
      to: "host",
      pools: [".mgr"],
    });
  });

  it.each([
    [
      "two hosts are not enough",
      { osds: hosts(2) },
      "OSDs are running on 2 hosts, but at least 3 hosts are needed",
    ],
    ["hosts that have just appeared", { stableMs: 100 }, "just changed"],
    ["a user's own default rule", { defaultRule: "custom" }, "not managed by MicroCeph Mesh"],
    ["no default rule", { defaultRule: null }, "not managed by MicroCeph Mesh"],
    ["host rule with no racks", { defaultRule: "microceph_auto_host", pools: [] }, "remains host"],
  ] as const)("stays: %s", (_why, change, reason) => {
    const plan = planFailureDomain(crush(change), limits);
    expect(plan.next).toBeNull();
    expect(plan.reasons.join()).toContain(reason);
  });

  it("leaves a pool behind that has more copies than there are hosts, and takes it along later", () => {
    const rule = "microceph_auto_osd";
    const pools = [
      { name: "ten", rule, size: 10 },
      { name: "four", rule, size: 4 },
      { name: "three", rule, size: 3 },
    ];
    expect(planFailureDomain(crush({ pools }), limits).next?.pools).toEqual(["three"]);
    const grown = { pools: pools.slice(0, 2), defaultRule: "microceph_auto_host" };
    expect(planFailureDomain(crush(grown), limits).next).toBeNull();
    const later = planFailureDomain(crush({ ...grown, osds: hosts(4) }), limits);
    expect(later.next).toMatchObject({ from: "host", to: "host", pools: ["four"] });
  });

  const spec = (level: "auto" | "osd" | "host" | "rack", downgrade = false) => ({
    spec: { level, downgrade },
  });

  it.each([
    ["to a wider level that was asked for", { ...spec("host") }, "host"],
    [
      "to a narrower one that was confirmed",
      { defaultRule: "microceph_auto_host", ...spec("osd", true) },
      "osd",
    ],
    [
      "from rack down, whatever is there",
      { defaultRule: "microceph_auto_rack", ...spec("host", true), osds: hosts(1) },
      "host",
    ],
  ] as const)("goes %s", (_what, change, to) => {
    expect(planFailureDomain(crush(change), limits).next?.to).toBe(to);
  });

  it.each([
    [
      "a narrower level without a confirmation",
      { defaultRule: "microceph_auto_host", ...spec("osd") },
      "confirmation",
    ],
    ["at the level that was asked for, though more would be possible", { ...spec("osd") }, "an operator set"],
    ["a wider level for which there is too little", { ...spec("rack") }, "running on 0 racks"],
    [
      "racks, while a host is in no zone",
      {
        defaultRule: "microceph_auto_host",
        pools: [],
        osds: hosts(4).map((osd, n) => ({ ...osd, rack: n === 3 ? null : `az.${n}` })),
      },
      "n4 has no zone",
    ],
  ] as const)("stays: %s", (_what, change, reason) => {
    const plan = planFailureDomain(crush(change), limits);
    expect(plan.next).toBeNull();
    expect(plan.reasons.join()).toContain(reason);
  });

  it("takes pools of all our rules along, and none of a user's", () => {
    const pools = [
      { name: "a", rule: "microceph_auto_osd", size: 3 },
      { name: "b", rule: "microceph_auto_host", size: 3 },
      { name: "c", rule: "theirs", size: 3 },
    ];
    const osds = hosts(3).map((osd, n) => ({ ...osd, rack: `r${n}` }));
    const plan = planFailureDomain(crush({ defaultRule: "microceph_auto_host", pools, osds }), limits);
    expect(plan.next?.pools).toEqual(["a", "b"]);
  });

  it("steps from host to rack at three racks", () => {
    const osds = hosts(3).map((osd, n) => ({ ...osd, rack: `r${n}` }));
    const plan = planFailureDomain(crush({ defaultRule: "microceph_auto_host", osds, pools: [] }), limits);
    expect(plan.next).toMatchObject({ from: "host", to: "rack" });
  });
});

describe("planPoolProfile", () => {
  const facts = (change: Partial<ProfileFacts>): ProfileFacts => ({
    members: 1,
    osds: 3,
    stableMs: 60_000,
    defaultSize: 3,
    ourPools: [],
    ...change,
  });

  it.each([
    ["three OSDs on one node keep the default", {}, null],
    ["no OSD, no opinion", { osds: 0 }, null],
    ["one OSD keeps one copy", { osds: 1 }, { size: 1, minSize: 1 }],
    ["two OSDs keep two", { osds: 2, members: 2 }, { size: 2, minSize: 1 }],
    [
      "growth raises the default and our pools",
      { osds: 3, defaultSize: 1, ourPools: [{ name: ".mgr", size: 1 }] },
      { size: 3, minSize: 2, pools: [".mgr"] },
    ],
    ["three members always want three", { members: 3, osds: 1 }, null],
    ["nothing while OSDs are being added", { osds: 1, stableMs: 10 }, null],
    [
      "a pool does not get more replicas than its rule has hosts",
      { osds: 3, defaultSize: 3, ourPools: [{ name: ".mgr", size: 2, limit: 2 }] },
      null,
    ],
    ["a larger pool is left alone", { osds: 1, defaultSize: 1, ourPools: [{ name: ".mgr", size: 3 }] }, null],
  ] as const)("%s", (_what, change, expected) => {
    const step = planPoolProfile(facts(change), 5_000);
    if (expected === null) expect(step).toBeNull();
    else expect(step).toMatchObject(expected);
  });

  it("narrows Ceph's own pools only where others go, and at once", () => {
    const own = { osds: 1, ourPools: [{ name: ".mgr", size: 2 }], defaultSize: 1, stableMs: 0 };
    expect(planPoolProfile(facts(own), 5_000)).toBeNull();
    expect(planPoolProfile(facts({ ...own, givesWay: true }), 5_000)).toMatchObject({ most: 1, size: 1 });
    expect(planPoolProfile(facts({ ...own, osds: 2, givesWay: true, defaultSize: 2 }), 5_000)).toBeNull();
  });

  it.each([
    [1, 1],
    [2, 1],
    [3, 2],
    [4, 3],
  ])("size %i has min_size %i", (size, min) => {
    expect(minSizeFor(size)).toBe(min);
  });
});

it("does not shrink Ceph's own pools for OSDs that are merely down during a removal", () => {
  const facts = {
    members: 3,
    osds: 1,
    givesWay: true,
    stableMs: 0,
    defaultSize: 3,
    ourPools: [{ name: ".mgr", size: 3 }],
  };
  expect(planPoolProfile({ ...facts, downOsds: 2 }, 0)).toBeNull();
  expect(planPoolProfile({ ...facts, downOsds: 1 }, 0)).toMatchObject({ most: 2 });
});
