import { describe, expect, it } from "vitest";
import type { Change } from "#ceph/placement/changes.ts";
import { planSpare, type SpareConsent } from "#features/storage/disks/removing/removal-check.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { placementOf, settled, snapshotOf, type TestCluster } from "#test/support/placement.ts";
import { cephOf } from "#test/support/placement-ceph.ts";

interface Situation extends Partial<SpareConsent> {
  readonly level?: "osd" | "host" | "rack";
  readonly before?: readonly Change[];
  readonly alsoLeaving?: number;
  /** The size of new pools, if an operator has set it. */
  readonly defaultSize?: string;
}

async function remove(osds: number[], layout: TestCluster, situation: Situation = {}) {
  const {
    level = "host",
    before = [],
    alsoLeaving,
    confirmDowngrade = false,
    prohibitScaledown = false,
  } = situation;
  const snapshot = await settled(await snapshotOf(layout), before);
  const removals = alsoLeaving === undefined ? {} : { other: { osd: alsoLeaving, mode: "drain" } };
  const commands = cephOf(
    () => snapshot,
    () => `microceph_auto_${level}`,
  );
  const { configGet } = commands;
  commands.configGet = async (who, key) =>
    key === "osd_pool_default_size" ? situation.defaultSize : configGet(who, key);
  const cluster = partialMember({
    journal: { entries: () => [], members: () => new Map() },
    document: { view: () => ({ removals, settings: {}, labels: {}, services: {}, nodes: {} }) },
    voters: () => [],
    deps: {
      store: { requiredFormat: () => 0 },
      now: Date.now,
      cephNode: { commands, placement: placementOf(() => snapshot) },
    },
  });
  const leavers = { osds, name: "it", how: "add disks" };
  const { mode, downgrades, refusal } = await planSpare(
    cluster,
    leavers,
    { confirmDowngrade, prohibitScaledown },
    {},
  );
  return refusal === null
    ? `${mode}${downgrades ? " with downgrade" : ""}`
    : `${refusal.code}: ${refusal.message}`;
}

const threeByTwo = { n1: [10, 10], n2: [10, 10], n3: [10, 10] };
const data = (storedGib: number): TestCluster => ({
  hosts: threeByTwo,
  pools: [{ name: "data", storedGib }],
});
const flags = [{}, { confirmDowngrade: true }, { prohibitScaledown: true }];

describe("free space", () => {
  it("accepts a removal whose data fits on the same host", async () => {
    expect(await remove([1], data(8))).toBe("drain");
  });

  it.each(flags)("refuses at 52 %%, and names the OSD that would fill: %j", async (flag) => {
    expect(await remove([1], data(10.4), flag)).toMatch(
      /^OSD_NEEDED: .*osd\.2 on n1 would be 104 % full, which is 1\.90 GiB above/,
    );
  });

  it("refuses to remove a dead OSD whose data would not fit, and accepts one whose data fits", async () => {
    const before: Change[] = [{ kind: "stop-osds", osds: [1] }];
    expect(await remove([1], data(10.4), { before })).toContain("osd.2 on n1 would be 104 % full");
    expect(await remove([1], data(4), { before })).toBe("drain");
  });

  it("checks that the data fits after a confirmed downgrade", async () => {
    expect(await remove([5, 6], data(4), { confirmDowngrade: true })).toBe("drain with downgrade");
    expect(await remove([5, 6], data(12), { confirmDowngrade: true })).toMatch(/^OSD_NEEDED: .* % full/);
  });
});

describe.each(flags)("pools that could never be placed: %j", (flag) => {
  it("2+2 on four hosts", async () => {
    const layout = {
      hosts: { ...threeByTwo, n4: [10, 10] },
      pools: [{ name: "coded", size: 4, dataShards: 2 }],
    };
    expect(await remove([7, 8], layout, flag)).toMatch(/^OSD_NEEDED: .*pool coded .*only 3 hosts/);
    expect(await remove([7], layout, flag)).toBe("drain");
  });

  it("4+2 on six OSDs", async () => {
    const pools = [{ name: "coded", size: 6, dataShards: 4, rule: "erasure_osd" }];
    expect(await remove([1], { hosts: threeByTwo, pools }, flag)).toMatch(
      /^OSD_NEEDED: .*pool coded .*at least 6 OSDs/,
    );
  });

  it("a host's last SSD under an SSD rule", async () => {
    const disks = [10, "10 ssd"] as const;
    const layout = { hosts: { n1: disks, n2: disks, n3: disks }, pools: [{ name: "fast", rule: "ssd" }] };
    expect(await remove([2], layout, flag)).toMatch(/^OSD_NEEDED: .*pool fast .*3 ssd OSDs/);
    expect(await remove([1], layout, flag)).toBe("drain");
  });
});

describe("the failure domain", () => {
  const zones = (rule: string): TestCluster => ({
    hosts: { n1: [10], n2: [10], n3: [10], n4: [10] },
    racks: { n1: "az.a", n2: "az.b", n3: "az.c", n4: "az.a" },
    pools: [{ name: ".mgr", groups: 1, rule: `microceph_auto_${rule}` }],
  });

  it.each(["rack", "host"] as const)(
    "keeps a zone's last OSD while the rule is %s, even if confirmed",
    async (level) => {
      const situation = { level, confirmDowngrade: true };
      expect(await remove([3], zones(level), situation)).toMatch(
        /^DOWNGRADE_UNCONFIRMED: .*only 2 racks would have OSDs.*failure-domain set host/,
      );
      expect(await remove([4], zones(level), situation)).toBe("drain");
    },
  );

  it("needs a flag for a host's last OSD", async () => {
    expect(await remove([5, 6], data(1))).toMatch(/^DOWNGRADE_UNCONFIRMED: .*only 2 hosts/);
    expect(await remove([5, 6], data(1), { prohibitScaledown: true })).toBe("fewer-copies");
  });

  it("does not count an OSD that is being removed or is down", async () => {
    expect(await remove([5], data(1), { alsoLeaving: 6 })).toContain("only 2 hosts");
    expect(await remove([5], data(1), { before: [{ kind: "stop-osds", osds: [6] }] })).toMatch(
      /only 2 hosts.*were not counted: osd\.6/,
    );
  });

  it("does not promise a downgrade that the leader would not make", async () => {
    const layout = { hosts: { ...threeByTwo, n4: [10] }, pools: [{ name: "four", size: 4 }] };
    expect(await remove([7], layout, { confirmDowngrade: true })).toMatch(/^OSD_NEEDED: .*pool four/);
  });

  it("lets Ceph's own pool shrink, but not a user's", async () => {
    const layout = (name: string) => ({
      hosts: { n1: [10, 10, 10] },
      pools: [{ name, rule: "microceph_auto_osd" }],
    });
    expect(await remove([1], layout(".mgr"), { level: "osd" })).toBe("drain");
    expect(await remove([1], layout(".mgr"), { level: "osd", defaultSize: "2" })).toContain("pool .mgr");
    expect(await remove([1], layout("data"), { level: "osd" })).toContain("need at least 3 OSDs");
  });
});
