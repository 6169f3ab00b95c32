import { expect, it } from "vitest";
import {
  CephEvidence,
  type EvidenceDeps,
  type Observation,
} from "#features/monitoring/incidents/ceph-evidence.ts";
import type { Json } from "#ids/json.ts";
import { model, snapshotOf } from "#test/support/placement.ts";

const summary = "Possible data damage: 1 pg inconsistent";
const damaged = [{ code: "PG_DAMAGED", severity: "HEALTH_ERR", summary }];
const detail = "pg 2.2 is active+clean+inconsistent, acting [2,1,3]";
const calm: Observation = {
  now: 0,
  checks: [],
  osdEpoch: 1,
  downOsds: [],
  degraded: 0,
  snapshot: null,
  uuids: new Map(),
  nooutHosts: [],
};

function recordingDeps(): { deps: EvidenceDeps; asked: string[] } {
  const asked: string[] = [];
  const deps: EvidenceDeps = {
    model,
    ceph: {
      run: async (words) => {
        asked.push(words.join(" "));
        return { checks: { PG_DAMAGED: { summary: { message: summary }, detail: [{ message: detail }] } } };
      },
    },
    markOutInterval: async () => "600",
    listInconsistent: async (group) => {
      asked.push(group);
      const shards = [1, 2, 3].map((osd) => ({ osd, errors: osd === 3 ? ["read_error"] : [] }));
      return JSON.stringify({ inconsistents: [{ shards }] });
    },
  };
  return { deps, asked };
}

it("asks Ceph nothing while it is healthy, and once for each fault", async () => {
  const { deps, asked } = recordingDeps();
  const evidence = new CephEvidence();
  for (const checks of [[], damaged, damaged]) await evidence.update({ ...calm, checks }, deps, {});
  expect(asked).toEqual(["health detail", "2.2"]);
  expect([evidence.damagedGroups(2), evidence.damagedGroups(3)]).toEqual([[], ["2.2"]]);
  await evidence.update(calm, deps, {});
  expect(evidence.damagedGroups(3)).toEqual([]);
});

it("notes when a recovery last made progress, and starts again when an OSD returns", async () => {
  const { deps } = recordingDeps();
  const evidence = new CephEvidence();
  const checks = [{ code: "PG_DEGRADED", severity: "HEALTH_WARN", summary: "degraded" }];
  const steps = [{ downOsds: [1] }, { downOsds: [1] }, {}, { degraded: 12 }, {}, {}, { checks: [] }];
  const times: (number | null)[] = [];
  for (const [now, step] of steps.entries()) {
    await evidence.update({ ...calm, now, checks, degraded: 9, ...step }, deps, {});
    times.push(evidence.recoveryProgressAt);
  }
  expect(times).toEqual([0, 0, 2, 2, 4, 4, null]);
});

it("measures for how long data has been unavailable without a break", async () => {
  const { deps } = recordingDeps();
  const evidence = new CephEvidence();
  const unavailable = [{ code: "PG_AVAILABILITY", severity: "HEALTH_WARN", summary: "peering" }];
  const durations: number[] = [];
  for (const [now, checks] of [[], unavailable, unavailable, unavailable, [], unavailable].entries()) {
    await evidence.update({ ...calm, now, checks }, deps, {});
    durations.push(evidence.unavailableMs);
  }
  expect(durations).toEqual([0, 0, 1, 2, 0, 0]);
});

it("measures for how long data has been unavailable although no OSD is down", async () => {
  const { deps } = recordingDeps();
  const evidence = new CephEvidence();
  const checks = [{ code: "PG_AVAILABILITY", severity: "HEALTH_WARN", summary: "stale" }];
  const durations: number[] = [];
  for (const [now, downOsds] of [[], [], [1], [1], [], []].entries()) {
    await evidence.update({ ...calm, now, checks, downOsds }, deps, {});
    durations.push(evidence.unservedMs);
  }
  expect(durations).toEqual([0, 1, 0, 0, 1, 2]);
});

it("withholds details that were read for another summary", async () => {
  const { deps } = recordingDeps();
  const evidence = new CephEvidence();
  await evidence.update({ ...calm, checks: damaged }, deps, {});
  expect(evidence.details(damaged)).toEqual({ PG_DAMAGED: [detail] });
  expect(evidence.details([{ code: "PG_DAMAGED", severity: "HEALTH_ERR", summary: "2 pgs" }])).toEqual({});
});

it.each<[string, string | null, string[]]>([
  ["is kept", "old", ["2.2"]],
  ["is purged", null, []],
  ["is replaced", "new", []],
])("attributes a damaged copy correctly if the disk %s", async (_, later, groups) => {
  const { deps } = recordingDeps();
  const evidence = new CephEvidence();
  for (const uuid of ["old", later])
    await evidence.update({ ...calm, checks: damaged, uuids: new Map(uuid ? [[3, uuid]] : []) }, deps, {});
  expect(evidence.damagedGroups(3)).toEqual(groups);
});

it("attributes a crash to the disk that the OSD had at that time", async () => {
  const [old, recent, manager] = ["osd.1 crashed at 1", "osd.1 crashed at 2", "mgr.n1 crashed at 1"];
  const evidence = new CephEvidence();
  const formerAfter = async (uuid: string | null, ...lines: string[]): Promise<string[]> => {
    const message = `${lines.length} daemons have recently crashed`;
    const read = { summary: { message }, detail: lines.map((line) => ({ message: line })) };
    const deps = { ...recordingDeps().deps, ceph: { run: async () => ({ checks: { RECENT_CRASH: read } }) } };
    const checks = [{ code: "RECENT_CRASH", severity: "HEALTH_WARN", summary: message }];
    await evidence.update({ ...calm, checks, uuids: new Map(uuid === null ? [] : [[1, uuid]]) }, deps, {});
    return evidence.formerCrashes;
  };
  expect(await formerAfter("first", old, manager)).toEqual([]);
  expect(await formerAfter(null, old, manager)).toEqual([old]);
  expect(await formerAfter("first", old, manager)).toEqual([]);
  expect(await formerAfter("second", old, manager, recent)).toEqual([old]);
  expect(await formerAfter("second", recent)).toEqual([]);
});

it.each([
  ["Ceph's status has no flag", 2_000, false],
  ["a minute has passed", 60_000, true],
])("counts noout as the flag of a maintenance that has ended until %s", async (_, now, hasFlag) => {
  const { deps } = recordingDeps();
  const evidence = new CephEvidence();
  const checks = [{ code: "OSD_FLAGS", severity: "HEALTH_WARN", summary: "flags set" }];
  await evidence.update({ ...calm, checks, nooutHosts: ["n2"] }, deps, {});
  await evidence.update({ ...calm, now: 1_000, checks }, deps, {});
  expect(evidence.nooutHosts).toEqual(["n2"]);
  await evidence.update({ ...calm, now, checks: hasFlag ? checks : [] }, deps, {});
  expect(evidence.nooutHosts).toEqual([]);
});

it("reads the details again if they belonged to another summary", async () => {
  const { deps, asked } = recordingDeps();
  const evidence = new CephEvidence();
  const checks = [{ code: "PG_DAMAGED", severity: "HEALTH_ERR", summary: "2 pgs" }];
  for (const now of [0, 1]) await evidence.update({ ...calm, now, checks }, deps, {});
  expect(asked.filter((one) => one === "health detail")).toHaveLength(2);
});

it.each([
  ["its host has no other disk", [10], 1, false],
  ["its host has another disk", [10, 10], 1, true],
  ["the other disk is too small for the data", [10, 10], 12, false],
])("predicts whether Ceph heals a failed OSD if %s", async (_, n1, storedGib, expected) => {
  const snapshot = await snapshotOf({
    hosts: { n1, n2: [20], n3: [20] },
    pools: [{ name: "data", storedGib }],
  });
  const evidence = new CephEvidence();
  await evidence.update({ ...calm, downOsds: [1], snapshot }, recordingDeps().deps, {});
  expect([evidence.canHeal([1]), evidence.canHeal([1, 2])]).toEqual([expected, null]);
});

it("notices that the flag of a held OSD has become the owner's", async () => {
  const checks = [{ code: "OSD_FLAGS", severity: "HEALTH_WARN", summary }];
  let keys: Json = { "microceph/holds/in/3": "held" };
  const run = async ([word]: readonly string[]): Promise<Json> =>
    word === "health" ? { checks: { OSD_FLAGS: { summary: { message: summary } } } } : keys;
  const deps = { ...recordingDeps().deps, ceph: { run } };
  const evidence = new CephEvidence();
  for (const now of [0, 1]) await evidence.update({ ...calm, checks, now }, deps, {});
  expect(evidence.heldOsds).toEqual([3]);
  keys = {};
  await evidence.update({ ...calm, checks, now: 60_000 }, deps, {});
  expect(evidence.heldOsds).toEqual([]);
});
