import { expect, it, onTestFinished, vi } from "vitest";
import { repairAdvice } from "#ceph/placement/damage.ts";
import { evaluateNow, evaluateSettled } from "#ceph/placement/evaluate.ts";
import { DamageLocator } from "#ceph/placement/locate-damage.ts";
import { blockedText } from "#ceph/placement/obstacles.ts";
import type { GroupFacts } from "#ceph/placement/snapshot.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { survivalOf } from "#features/storage/capacity/survival.ts";
import { outlookOf } from "#node/outlook.ts";
import { oneGroup } from "#test/support/placement.ts";

const state = "active+clean+inconsistent";

/** One object for each argument, which lists the OSDs that Ceph blames. */
function listing(...objects: number[][]): string {
  const inconsistents = objects.map((blamed) => ({
    shards: [1, 2, 3].map((osd) => ({ osd, errors: blamed.includes(osd) ? ["read_error"] : [] })),
  }));
  return JSON.stringify({ inconsistents });
}

async function located(
  locator: DamageLocator,
  group: Partial<GroupFacts> = {},
): Promise<GroupFacts["damaged"]> {
  return (await locator.locate(oneGroup({ state, scrubbedAt: "first", ...group }))).pools[0]?.groups[0]
    ?.damaged;
}

it.each([
  ["blames OSDs", listing([1], [1, 3]), [1, 3]],
  ["blames no OSD for one object", listing([1], []), undefined],
  ["lists nothing", listing(), undefined],
  ["has forgotten the scrub", null, undefined],
  ["is cut off", listing([1]).slice(0, -3), undefined],
])("locates damage only from a complete answer: Ceph %s", async (_case, answer, osds) => {
  expect(await located(new DamageLocator(async () => answer))).toEqual(osds);
});

it("asks again after a timeout or another scrub, and trusts no running scrub", async () => {
  const list = vi
    .fn(async () => listing([1]))
    .mockRejectedValueOnce(new MicrocephError("DEADLINE_EXCEEDED", "rados"));
  const locator = new DamageLocator(list);
  expect(await located(locator)).toBeUndefined();
  expect(await located(locator)).toEqual([1]);
  list.mockResolvedValue(listing([2]));
  expect(await located(locator)).toEqual([1]);
  expect(await located(locator, { state: "active+clean+scrubbing+deep+inconsistent" })).toBeUndefined();
  expect(await located(locator, { scrubbedAt: "second" })).toEqual([2]);
});

it("lets only the OSD with the damaged copy stop, and names the repair", () => {
  const snapshot = oneGroup({ state, damaged: [1] });
  expect(evaluateNow(snapshot, [1]).pools).toMatchObject([{ belowMinSize: 0 }]);
  expect(evaluateNow(snapshot, [2]).pools).toMatchObject([{ belowMinSize: 1 }]);
  expect(evaluateNow(oneGroup({ state }), [1]).pools).toMatchObject([{ belowMinSize: 1 }]);
  expect(evaluateNow(snapshot, [2]).pools.map(blockedText).join()).toContain("ceph pg repair 1.0");
});

it.each([
  [oneGroup({ state, acting: [1, 2], damaged: [1] }, { size: 2, minSize: 1 }), "osd.2"],
  [oneGroup({ state, acting: [1, 2] }, { size: 2, minSize: 1 }), "osd.1 or osd.2"],
  [oneGroup({ state }, { down: [3] }), "osd.1 or osd.2"],
  [oneGroup({ state, damaged: [1] }, { erasure: true, dataShards: 2 }), "osd.2 or osd.3"],
])("neither relies on a damaged copy nor reports blocked I/O (%#)", (snapshot, critical) => {
  expect(survivalOf(evaluateNow(snapshot).pools, null, String)).toMatchObject({
    disks: 0,
    text: `no failure of ${critical}`,
    risksData: true,
  });
});

it.each([
  [{ damaged: [1] }, 0],
  [{}, 0],
  [{ damaged: [3] }, 1],
])("counts no damaged copy in a dry run that moves the data of osd.3: %o", (damage, osds) => {
  const forecast = evaluateSettled(oneGroup({ state, ...damage }), new Map([["data", [[1, 2, 4]]]]));
  expect(outlookOf(forecast).pools).toMatchObject([{ below_min_size: 0, tolerates: { osds } }]);
});

it("names the snap's command for the repair", () => {
  vi.stubEnv("SNAP_NAME", "microceph");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(repairAdvice(["1.0"])).toContain("`microceph.ceph pg repair 1.0`");
});
