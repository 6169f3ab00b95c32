import { describe, expect, it } from "vitest";
import { applyChanges, type Change } from "#ceph/placement/changes.ts";
import { predictor } from "#ceph/placement/gate.ts";
import { readSnapshot } from "#ceph/placement/read-snapshot.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { ourRules } from "#ceph/plan/failure-domain.ts";
import { type Assessment, assess, type LiveFacts } from "#features/storage/capacity/assessment.ts";
import { readStalledAutoscaler } from "#features/storage/capacity/autoscaler.ts";
import { planGain } from "#features/storage/capacity/gain.ts";
import { predictOverflow } from "#features/storage/capacity/overflow.ts";
import { predictMoves, type Reading } from "#features/storage/capacity/reading.ts";
import { pageAdvice } from "#health/report.ts";
import { say } from "#health/text.ts";
import type { Json } from "#ids/json.ts";
import { described } from "#test/support/conditions.ts";
import { gib, model, settled, snapshotOf, type TestCluster } from "#test/support/placement.ts";

const at = Date.parse("2026-01-01T00:00:00Z");
const names = ["n1", "n2", "n3"];
const live: LiveFacts = {
  doubt: null,
  monitors: { total: 3, inQuorum: names },
  downOsds: [],
  members: names.map((name) => ({ handle: name, name, alive: true })),
};
const equal = { n1: [100], n2: [100], n3: [100] };
const unequal = { n1: [100], n2: [200], n3: [200] };

function readingOf(snapshot: PlacementSnapshot): Reading {
  return {
    at,
    snapshot,
    hasUsage: true,
    settled: null,
    newPool: [],
    raise: null,
    autoscaler: null,
    overflow: null,
  };
}

async function assessed(
  hosts: TestCluster["hosts"],
  pool: Omit<TestCluster["pools"][number], "name"> = {},
  facts: Partial<LiveFacts> = {},
  growth: number | null = null,
): Promise<Assessment> {
  const snapshot = await snapshotOf({ hosts, pools: [{ name: "data", ...pool }] });
  return assess(readingOf(snapshot), { ...live, ...facts }, () => growth);
}

describe("what the cluster survives", () => {
  it("is any one host with three replicas on three hosts", async () => {
    const { report, findings } = await assessed(equal);
    expect(report.survives).toEqual({ hosts: 1, disks: 1, text: "any one host", reasons: [] });
    expect(findings).toEqual([]);
  });

  it.each([
    [["sda", "sda", "sda"], "no failure of the disk that osd.1, osd.2 and osd.3 share", true],
    [["sda", "sda", "sdb"], "no failure of the disk that osd.1 and osd.2 share", false],
    [
      ["sda nvme0n1", "sdb nvme0n1", "sdc nvme0n1"],
      "no failure of the disk that osd.1, osd.2 and osd.3 share",
      true,
    ],
    [["sda nvme0n1", "sdb nvme1n1", "sdc"], "any one disk, but not host n1", true],
  ])("counts OSDs on the disks %j as they fail", async (disks, text, risksData) => {
    const plain = await snapshotOf({
      hosts: { n1: [100, 100, 100] },
      pools: [{ name: "data", rule: ourRules.osd }],
    });
    const osds = plain.osds.map((osd, index) => ({ ...osd, disks: disks[index]?.split(" ") }));
    const alone = { ...live, monitors: { total: 1, inQuorum: ["n1"] }, members: live.members.slice(0, 1) };
    const { report, findings } = assess(readingOf({ ...plain, osds }), alone, () => null);
    expect(report.survives).toMatchObject({ text, risksData });
    expect(findings).toEqual([]);
  });

  it("takes disks of the same name on different hosts for different disks", async () => {
    const plain = await snapshotOf({ hosts: equal, pools: [{ name: "data" }] });
    const osds = plain.osds.map((osd) => ({ ...osd, disks: ["sda"] }));
    const { report } = assess(readingOf({ ...plain, osds }), live, () => null);
    expect(report.survives).toMatchObject({ hosts: 1, disks: 1 });
  });

  it("is no failure while a full OSD blocks the writes", async () => {
    const { report } = await assessed(unequal, { storedGib: 96 });
    const blocked = {
      disks: 0,
      isBlocked: true,
      reasons: ["writes are blocked, because osd.1 on n1 is full"],
    };
    expect(report).toMatchObject({ survives: blocked, pools: [{ survives: blocked }] });
  });

  it("is not the host with two of three replicas, although a third member votes", async () => {
    const { report, findings } = await assessed({ n1: [100, 100], n2: [100] }, { rule: ourRules.osd });
    expect(report.survives.text).toBe("any one disk, but not host n1");
    expect(findings).toMatchObject([
      { code: "FAILURE_NOT_SURVIVED", text: expect.stringContaining("on n3 so that") },
    ]);
  });

  it("is not a host whose monitor the quorum needs", async () => {
    const { report, findings } = await assessed(
      equal,
      {},
      { monitors: { total: 3, inQuorum: ["n1", "n3"] } },
    );
    expect(report.survives).toMatchObject({ hosts: 0, text: "any one disk, but not host n1 or n3" });
    expect(findings).toEqual([]);
  });

  it("promises nothing while requests wait for a hung disk", async () => {
    const survives = async (downOsds: number[]): Promise<string> =>
      (await assessed(equal, {}, { downOsds, hungOsds: [1] })).report.survives.text;
    expect(await survives([])).toBe("no failure: some I/O is blocked already");
    expect(await survives([1])).toBe("no failure of osd.2 or osd.3");
  });

  it("counts OSDs that went down after the reading", async () => {
    expect((await assessed(equal, {}, { downOsds: [1] })).report.survives.text).toBe(
      "no failure of osd.2 or osd.3",
    );
    const { report } = await assessed(equal, {}, { downOsds: [1, 2] });
    expect([report.survives.text, report.space?.writableBytes]).toEqual([
      "no failure: some I/O is blocked already",
      0,
    ]);
  });

  it("is unknown, like the writable space, as soon as most monitors are silent", async () => {
    const { report } = await assessed(equal, {}, { monitors: { total: 3, inQuorum: ["n1"] } });
    expect([report.survives.hosts, report.space?.writableBytes]).toEqual([null, null]);
  });

  it("distinguishes lost data from blocked I/O", async () => {
    const { report } = await assessed({ n1: [100] }, { size: 1 });
    expect(report.survives.reasons).toEqual([
      "if osd.1 fails, some data in pool data has no usable copy left",
    ]);
  });

  it("is unknown without monitors, and while Ceph has not noticed a silent host", async () => {
    const { report } = await assessed(equal, {}, { doubt: "no answer" });
    expect([report.survives.hosts, report.space?.writableBytes, report.hosts]).toEqual([null, null, []]);
    const members = live.members.map((member) => ({ ...member, alive: member.name !== "n2" }));
    expect((await assessed(equal, {}, { members })).report.survives.text).toMatch(/^unknown: .* from n2/);
  });

  it.each([
    ["active+clean", [], "any one host"],
    ["down", [], "no failure"],
    ["incomplete", [], "no failure"],
    ["active+recovery_unfound+degraded", [], "no failure"],
    ["remapped+peering", [], "unknown"],
    ["active+clean", ["pauserd", "pausewr"], "unknown: all I/O is paused"],
  ])("follows Ceph's report of a group that is %s, with the flags %j", async (state, flags, text) => {
    const built = await snapshotOf({ hosts: equal, pools: [{ name: "data", groups: 1 }] });
    const pool = {
      pool: 1,
      pool_name: "data",
      type: 1,
      size: 3,
      min_size: 2,
      crush_rule: 1,
      pg_num: 1,
      pg_placement_num_target: 1,
    };
    const answers: Record<string, Json> = {
      "osd dump": {
        epoch: 1,
        flags_set: flags,
        full_ratio: 0.95,
        backfillfull_ratio: 0.9,
        nearfull_ratio: 0.85,
        osds: [],
        pools: [pool],
        erasure_code_profiles: {},
        pg_upmap: [],
        pg_upmap_items: [],
      },
      "osd crush dump": { tunables: {}, types: [], devices: [], buckets: [], rules: [] },
      "osd df": { nodes: [] },
      df: { pools: [] },
      "pg dump pgs": {
        pg_stats: [{ pgid: "1.0", state, up: [1, 2, 3], acting: [1, 2, 3], avail_no_missing: [] }],
      },
    };
    const read = await readSnapshot({
      run: async (words) => answers[words.join(" ")] ?? null,
      mgrStat: async () => ({ epoch: 1, available: true, activeName: "n1" }),
    });
    const pools = read.pools.map((one) => ({ ...one, rule: ourRules.host }));
    const { report } = assess(readingOf({ ...built, flags: read.flags, pools }), live, () => null);
    expect(report.survives.text).toContain(text);
    expect(Boolean(report.space?.writableBytes)).toBe(text === "any one host");
  });

  it("is that of a new pool while clients have none", async () => {
    const snapshot = await snapshotOf({ hosts: unequal, pools: [{ name: ".mgr", groups: 1, size: 1 }] });
    const newPool: Change[] = [{ kind: "add-pool", pool: "", rule: ourRules.host, size: 3, groups: 32 }];
    const reading = { ...readingOf(snapshot), newPool, settled: await model.predict(snapshot, newPool) };
    const { report } = assess(reading, live, () => null);
    expect(report).toMatchObject({ survives: { hosts: 1 }, space: { pool: null, writableBytes: 95 * gib } });
  });
});

describe("the writable space", () => {
  it("ends at the smallest host, and the rest of the larger hosts is stranded", async () => {
    const { report } = await assessed(unequal, { storedGib: 45 });
    expect(report.space).toEqual({
      pool: "data",
      writableBytes: 50 * gib,
      limit: "osd.1 on n1 fills first",
      fullAt: null,
    });
    expect(report.hosts.map(({ strandedBytes }) => strandedBytes / gib)).toEqual([0, 95, 95]);
  });

  it("runs out at the rate of growth, with a warning two weeks ahead", async () => {
    const slow = await assessed(unequal, { storedGib: 45 }, {}, gib);
    expect([slow.report.space?.fullAt, slow.findings]).toEqual(["2026-02-20T00:00:00.000Z", []]);
    const fast = await assessed(unequal, { storedGib: 45 }, {}, 5 * gib);
    expect(fast.findings).toMatchObject([{ code: "FULL_SOON", text: expect.stringContaining("2026-01-11") }]);
    expect((await assessed(unequal, { storedGib: 45 }, {}, -gib)).report.space?.fullAt).toBeNull();
  });

  it("ends at a quota", async () => {
    const snapshot = await snapshotOf({ hosts: equal, pools: [{ name: "data", storedGib: 10 }] });
    const pools = snapshot.pools.map((pool) => ({ ...pool, quotaBytes: 10 * gib }));
    const { report, findings } = assess(readingOf({ ...snapshot, pools }), live, () => null);
    expect(report.space).toMatchObject({ writableBytes: 0, limit: "the pool has a quota" });
    expect(findings).toMatchObject([{ code: "POOL_FULL" }]);
  });

  it("grows with a disk in the smallest host, and not with a disk in another", async () => {
    const reading = readingOf(
      await snapshotOf({ hosts: unequal, pools: [{ name: "data", storedGib: 45, groups: 256 }] }),
    );
    const gainOf = async (host: string): Promise<number> => {
      const disk = { kind: "add-osd", host, sizeBytes: 100 * gib } as const;
      const [pool] = (await planGain(model, { reading, live, isDomainAutomatic: true }, [disk])).pools;
      return ((pool?.after.writableBytes ?? 0) - (pool?.before.writableBytes ?? 0)) / gib;
    };
    expect(await gainOf("n2")).toBe(0);
    expect(await gainOf("n1")).toBeGreaterThan(75);
    expect(await gainOf("n1")).toBeLessThanOrEqual(95);
  });
});

it("explains why a huge disk in one host would lower what the cluster survives", async () => {
  const reading = readingOf(
    await snapshotOf({ hosts: { n1: [10], n2: [10], n3: [10] }, pools: [{ name: "data", groups: 128 }] }),
  );
  const notesFor = async (sizeGib: number) =>
    (
      await planGain(model, { reading, live, isDomainAutomatic: true }, [
        { kind: "add-osd", host: "n3", sizeBytes: sizeGib * gib },
      ])
    ).notes.join(" ");
  expect(await notesFor(50_000)).toContain("Do not add this disk on its own");
  expect(await notesFor(100)).not.toContain("Do not add");
});

it("predicts that the first disk of another class takes no data", async () => {
  const pools = [{ name: "data", storedGib: 50 }];
  const reading = readingOf(await snapshotOf({ hosts: { n1: [100], n2: [100], n3: [100] }, pools }));
  const disk = { kind: "add-osd", host: "n1", sizeBytes: 100 * gib, deviceClass: "ssd" } as const;
  expect(await planGain(model, { reading, live, isDomainAutomatic: true }, [disk])).toMatchObject({
    movedBytes: 0,
    notes: expect.arrayContaining(["No pool would store data on a new disk in n1."]),
  });
});

it.each<[TestCluster["hosts"], number, number, string, RegExp]>([
  [{ n1: [100] }, 1, 20, "n2", /adds safety, but no space: .* 2 copies of your data instead of 1/],
  [{ n1: [100], n2: [100] }, 2, 20, "n3", /adds safety, but no space: .* 3 copies of your data instead of 2/],
  [{ n1: [100] }, 1, 90, "n2", /adds space, but no safety/],
  [{ n1: [100], n2: [200], n3: [200] }, 3, 20, "n2", /adds neither safety nor space/],
])("says what a disk adds to %j with %i copies of %i GiB", async (hosts, size, storedGib, host, text) => {
  const snapshot = await snapshotOf({
    hosts,
    pools: [{ name: "data", size, storedGib, rule: size < 3 ? ourRules.osd : ourRules.host }],
  });
  const rising = { pools: snapshot.pools.map(({ id }) => id), mayUseTwoHosts: false };
  const facts = { reading: readingOf(snapshot), live, isDomainAutomatic: true, rising };
  expect((await planGain(model, facts, [{ kind: "add-osd", host, sizeBytes: 100 * gib }])).adds.text).toMatch(
    text,
  );
});

it.each([
  [["a", "b"], "the cluster adds a copy by itself"],
  [[], "microceph pool set-rf --size 3 a b"],
  [["a"], "microceph pool set-rf --size 3 b"],
])("advises on pools with one copy if %j rise by themselves", async (names, advice) => {
  const snapshot = await snapshotOf({ hosts: equal, pools: ["a", "b"].map((name) => ({ name, size: 1 })) });
  const rising = snapshot.pools.flatMap(({ id, name }) => ((names as string[]).includes(name) ? id : []));
  const { findings } = assess(
    { ...readingOf(snapshot), rising },
    { ...live, warnsOfSingleCopy: true },
    () => null,
  );
  expect(findings.find(({ code }) => code === "POOL_NO_REDUNDANCY")?.text).toContain(advice);
});

describe("a disk in a third host", () => {
  const planWith = async (sizeGib: number) => {
    const pools = [{ name: "data", rule: ourRules.osd, storedGib: 50 }];
    const reading = readingOf(await snapshotOf({ hosts: { n1: [100, 100], n2: [100] }, pools }));
    return planGain(model, { reading, live, isDomainAutomatic: true }, [
      { kind: "add-osd", host: "n3", sizeBytes: sizeGib * gib },
    ]);
  };

  it("names the command that lets much data move", async () => {
    expect(await planWith(100)).toMatchObject({
      survives: { hosts: 1 },
      notes: expect.arrayContaining([expect.stringContaining("set auto --yes")]),
    });
  });

  it("promises no host if it is too small for a copy", async () => {
    expect(await planWith(40)).toMatchObject({
      survives: { hosts: 0 },
      notes: expect.arrayContaining([expect.stringContaining("would not be spread over three hosts")]),
    });
  });
});

describe("a disk failure that would fill the other disk of its host", () => {
  it.each([
    [110, [{ code: "NO_SPACE_TO_RECOVER", text: expect.stringContaining("would become 110 % full") }]],
    [80, []],
  ])("is reported with %i GiB stored", async (storedGib, expected) => {
    const hosts = { n1: [100, 100], n2: [100, 100], n3: [100, 100] };
    const snapshot = await snapshotOf({ hosts, pools: [{ name: "data", storedGib, groups: 128 }] });
    const reading = {
      ...readingOf(snapshot),
      overflow: await predictOverflow(predictor(model, snapshot, undefined), snapshot, false),
    };
    expect(assess(reading, live, () => null).findings).toMatchObject(expected);
  });

  it.each([
    [{ storedGib: 110 }, true, "info", "any one host"],
    [{ storedGib: 110 }, false, "warning", expect.stringContaining("writes can stop later if only osd.")],
    [
      { storedGib: 220, dataShards: 2, minSize: 2 },
      true,
      "warning",
      expect.stringContaining("writes can stop"),
    ],
  ])(
    "limits the promise unless the leader can hold the rebuild back (%#)",
    async (pool, canHold, severity, text) => {
      const hosts = { n1: [100, 100], n2: [100, 100], n3: [100, 100] };
      const snapshot = await snapshotOf({ hosts, pools: [{ name: "data", ...pool }] });
      const overflow = await predictOverflow(predictor(model, snapshot, undefined), snapshot, canHold);
      expect(assess({ ...readingOf(snapshot), overflow }, live, () => null)).toMatchObject({
        findings: [{ code: "NO_SPACE_TO_RECOVER", severity }],
        report: { survives: { text } },
      });
    },
  );

  it.each([
    [110, true, [], 70],
    [110, false, [], 0],
    [110, false, ["noout"], 70],
    [60, true, [], 35],
    [60, true, ["noout"], 115],
  ])(
    "leaves the right writable space with %i GiB stored (holds: %s, flags: %j)",
    async (storedGib, canHold, flags, writable) => {
      const hosts = { n1: [100, 100], n2: [200], n3: [200] };
      const whole = await snapshotOf({ hosts, pools: [{ name: "data", storedGib, groups: 128 }] });
      const snapshot = { ...(await settled(whole, [{ kind: "stop-osds", osds: [1] }])), flags };
      const moves = await predictMoves(predictor(model, snapshot, undefined), snapshot, {
        holds: { in: [], empty: [] },
        canHold,
        hungOsds: [],
        newPool: [],
      });
      const { space } = assess(
        { ...readingOf(snapshot), ...moves },
        { ...live, downOsds: [1] },
        () => null,
      ).report;
      expect(Math.abs((space?.writableBytes ?? -gib) / gib - writable)).toBeLessThanOrEqual(writable * 0.2);
    },
  );
});

it("a full OSD that has taken over from a dead neighbour needs no further disk", async () => {
  const hosts = { n1: [100, 100], n2: [200], n3: [200] };
  const snapshot = await settled(await snapshotOf({ hosts, pools: [{ name: "data", storedGib: 96 }] }), [
    { kind: "stop-osds", osds: [1] },
    { kind: "out-osds", osds: [1] },
  ]);
  const [finding] = assess(readingOf(snapshot), live, () => null).findings;
  expect(finding?.text).toMatch(/^(?!.*disk add).*First bring back or replace osd\.1/);
});

it("a full OSD needs no further disk while enough data is moving to new disks", async () => {
  const whole = await snapshotOf({ hosts: equal, pools: [{ name: "data", storedGib: 96 }] });
  const snapshot = applyChanges(whole, [{ kind: "add-osd", host: "n1", sizeBytes: 100 * gib }]);
  const adviceAfter = async (hosts: readonly string[]): Promise<string | undefined> => {
    const disks = hosts.map((host): Change => ({ kind: "add-osd", host, sizeBytes: 100 * gib }));
    const reading = { ...readingOf(snapshot), settled: await model.predict(snapshot, disks) };
    return assess(reading, live, () => null).findings[0]?.text;
  };
  expect(await adviceAfter([])).toContain("microceph disk add PATH");
  expect(await adviceAfter(["n2", "n3"])).toContain("No action is needed");
});

describe("a full OSD", () => {
  it.each([
    [96, "data", 40, /blocked; deleted S3 objects still use about 40.* GiB; to free .*raise-full-ratio$/],
    [86, "data", 40, /95 %; deleted S3 objects .*; wait while the cluster frees/],
    [96, "data", 0.5, /too small.*Deleted S3 objects still use about 512/],
    [96, "elsewhere", 40, /^(?!.*S3).*too small/],
  ])("at %i GiB accounts for deleted objects in pool %s (%d GiB)", async (storedGib, pool, deleted, text) => {
    const { findings } = await assessed(
      equal,
      { storedGib },
      { deletedObjects: { pool, bytes: deleted * gib } },
    );
    expect(findings[0]?.text).toMatch(text);
  });

  it.each([
    [equal, /^osd.1 on n1 is 96 % full, .*the disks are too small/, "each of n1, n2 and n3"],
    [
      unequal,
      /^osd.1 on n1 is 96 % full, so writes to pool data are blocked; n1 has less disk space/,
      "a disk to n1 (a disk in another storage host does not help): microceph disk add PATH --target n1",
    ],
  ])("is named with its cause (%#)", async (hosts, text, advice) => {
    expect((await assessed(hosts, { storedGib: 96 })).findings.map(described)).toEqual([
      {
        code: "OSD_FULL",
        severity: "error",
        problem: expect.stringMatching(text),
        remedy: expect.stringContaining(advice),
      },
    ]);
  });

  it("comes with the space that snapshots hold, and with a button if deleting them would free it", async () => {
    const snapshot = await snapshotOf({ hosts: equal, pools: [{ name: "data", storedGib: 96 }] });
    const adviceWith = (fraction: number, downOsds: number[]) => {
      const snapshotFractions = new Map(snapshot.pools.map(({ id }) => [id, fraction]));
      const { findings } = assess(
        { ...readingOf(snapshot), snapshotFractions },
        { ...live, downOsds },
        () => null,
      );
      const { text, buttons } = pageAdvice(findings[0]?.advice ?? say``, {});
      return [/Snapshots .*/.exec(text)?.[0], buttons.some(({ kind }) => kind === "purgeSnapshots")];
    };
    expect(adviceWith(0, [])).toEqual([undefined, false]);
    expect(adviceWith(0.25, [])).toEqual([
      expect.stringMatching(/^Snapshots hold about 24\S* GiB .*choose “Delete snapshots”/),
      true,
    ]);
    expect(adviceWith(0.25, [1])).toEqual([expect.stringContaining("until the missing copies"), false]);
  });

  it.each([
    [1, /first lists what would be lost\. About \d+ % of that space returns only after/, true],
    [Infinity, /cannot free that space until it has finished moving data/, false],
  ])("promises no space of snapshots in %d groups that are moving", async (count, advice, hasButton) => {
    const clean = await snapshotOf({ hosts: equal, pools: [{ name: "data", storedGib: 96 }] });
    const pools = clean.pools.map((pool) => ({
      ...pool,
      groups: pool.groups.map((one, at) =>
        at < count ? { ...one, state: "active+remapped+backfilling" } : one,
      ),
    }));
    const snapshotFractions = new Map(pools.map(({ id }) => [id, 0.25]));
    const { findings } = assess({ ...readingOf({ ...clean, pools }), snapshotFractions }, live, () => null);
    const { text, buttons } = pageAdvice(findings[0]?.advice ?? say``, {});
    expect(text).toMatch(advice);
    expect(buttons.some(({ kind }) => kind === "purgeSnapshots")).toBe(hasButton);
  });

  it("names the shares with held snapshots", async () => {
    const snapshot = await snapshotOf({ hosts: equal, pools: [{ name: "data", storedGib: 96 }] });
    const { findings } = assess(readingOf(snapshot), { ...live, heldShares: ["photos"] }, () => null);
    expect(findings[0]?.text).toContain("Held snapshots of photos");
  });

  it("is blamed on the neighbour that was taken out", async () => {
    const hosts = { n1: [100, 100], n2: [100, 100], n3: [100, 100] };
    const before = await snapshotOf({ hosts, pools: [{ name: "data", storedGib: 98 }] });
    const { findings } = assess(
      readingOf(await settled(before, [{ kind: "out-osds", osds: [1] }])),
      live,
      () => null,
    );
    expect(findings[0]?.text).toMatch(/^osd.2 on n1 is 98 % full.*taken over data from osd.1/);
  });
});

describe("the autoscaler", () => {
  const hosts = { n1: [100, "10 ssd"], n2: [100, "10 ssd"], n3: [100, "10 ssd"] } as const;
  const stalled = async (storedGib: number, rule: string, scaled: string[] = []) => {
    const snapshot = await snapshotOf({
      hosts,
      pools: [
        { name: "my data", storedGib },
        { name: "fast", rule },
      ],
    });
    const run = async (words: readonly string[]) =>
      (words.includes("ls") ? ["my data", "fast"] : scaled).map((name) => ({
        pool_name: name,
        pg_autoscale_mode: "on",
      }));
    return readStalledAutoscaler({ run }, model, snapshot, {});
  };

  it("is restarted by the class that can hold the data", async () => {
    expect((await stalled(50, "ssd"))?.commands).toEqual([
      "osd crush rule create-replicated replicated_host_hdd default host hdd",
      "osd pool set 'my data' crush_rule replicated_host_hdd",
    ]);
    expect(await stalled(88, "ssd")).toMatchObject({ commands: null });
  });

  it("is not reported without overlapping roots, or if Ceph scales the pools anyway", async () => {
    expect(await stalled(50, ourRules.osd)).toBeNull();
    expect(await stalled(50, "ssd", ["my data", "fast"])).toBeNull();
  });
});
