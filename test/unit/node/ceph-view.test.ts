import pino from "pino";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { CephView } from "#node/ceph-view.ts";

let asked: string[];
let epoch: number | null;
let answers: boolean;
let minSize: number;
let hangs: boolean;
let quorum: string[];
/** Monitors whose hosts have failed, by the members' word. */
let lost: string[];
let changes: number;
let up: number;
/** Monitors of the map that are not in quorum. */
let outside: number;
let checks: object[];
let hasManager: boolean;
let looks: unknown[];
let isResting: boolean;
let view: CephView;

const status = () => ({
  fsid: "5c9f0d3c-9b1e-4c57-8d0b-0e0e3c1f8a11",
  health: { status: "HEALTH_OK", checks },
  quorum,
  monitors: quorum.length + outside,
  epochs: { monitors: 4, osds: epoch },
  osds: { total: 1, up, in: 1 },
  pgs: { total: 1, states: {}, pools: 1, objects: 0 },
  bytes: { used: 0, available: 0, total: 0 },
  mgr: { available: hasManager },
});
const ceph = {
  status: async () => {
    asked.push("status");
    if (hangs) await new Promise((answer) => void setTimeout(answer, 15_000));
    if (!answers || hangs) throw new MicrocephError("DEADLINE_EXCEEDED", "no monitor answers");
    return status();
  },
  pools: async () => {
    asked.push("pools");
    return [{ id: 1, name: "p", size: 1, minSize, crushRule: 1 }];
  },
  osdTree: async () => {
    asked.push("tree");
    return { osds: [0, 1].map((id) => ({ id, up: up > id, reweight: 1, host: "n1" })) };
  },
  crushRules: async () => [{ id: 1, name: "microceph_auto_host", failureDomain: "host" }],
} as unknown as CephCommands;

beforeEach(() => {
  vi.useFakeTimers();
  asked = [];
  looks = [];
  isResting = false;
  [outside, checks] = [0, []];
  [epoch, answers, up, hasManager] = [7, true, 1, true];
  [hangs, changes, quorum, minSize, lost] = [false, 0, ["n1"], 1, []];
  view = new CephView({
    ceph: () => ceph,
    now: Date.now,
    steadyNow: () => performance.now(),
    log: pino({ level: "silent" }),
    isLost: (monitor) => lost.includes(monitor),
    restingManager: () => (isResting ? "n1" : null),
    onChange: () => {
      changes += 1;
    },
    onPoll: (poll) => looks.push(poll),
  });
});
afterEach(async () => {
  await view.stop();
  vi.useRealTimers();
});

const settle = (): Promise<unknown> => vi.advanceTimersByTimeAsync(0);

it("waits for a look that began after it was asked for one, or as long as it may", async () => {
  view.start();
  let ended = false;
  const renewed = view.renewed(1000).then(() => {
    ended = true;
  });
  // The look under way is of before.
  await settle();
  expect([asked.filter((one) => one === "status").length, ended]).toEqual([2, true]);
  await renewed;
  hangs = true;
  const late = view.renewed(1000);
  await vi.advanceTimersByTimeAsync(1000);
  await late;
  expect(asked.filter((one) => one === "status")).toHaveLength(3);
  await vi.advanceTimersByTimeAsync(15_000);
});

it("asks at once, and for pools and tree only when the OSD map has another epoch", async () => {
  view.start();
  await settle();
  expect(asked).toEqual(["status", "pools", "tree"]);
  expect(view.storageReady).toBe(true);
  expect(looks).toMatchObject([{ epochs: { monitors: 4 }, snapshot: { quorum: ["n1"] } }]);
  await vi.advanceTimersByTimeAsync(1000);
  view.refresh();
  await settle();
  expect(asked.slice(3)).toEqual(["status"]);
  epoch = 8;
  up = 0;
  await vi.advanceTimersByTimeAsync(1000);
  view.refresh();
  await settle();
  expect(asked.slice(4)).toEqual(["status", "pools", "tree"]);
  expect(view.storageReady).toBe(false);
});

it("asks for all of it where the epoch is not told, and after a silence of the monitors", async () => {
  epoch = null;
  view.start();
  await settle();
  await vi.advanceTimersByTimeAsync(15_000);
  expect(asked).toEqual(["status", "pools", "tree", "status", "pools", "tree"]);
  epoch = 7;
  await vi.advanceTimersByTimeAsync(15_000);
  answers = false;
  await vi.advanceTimersByTimeAsync(15_000);
  expect(looks.at(-1)).toBeNull();
  expect(view.misses).toBe(1);
  answers = true;
  asked = [];
  await vi.advanceTimersByTimeAsync(3_000);
  expect(asked).toEqual(["status", "pools", "tree"]);
});

it("looks four times a second at most, however often it is told to, and always once after the last word", async () => {
  view.start();
  await settle();
  asked = [];
  for (let ms = 0; ms < 1000; ms += 10) {
    view.refresh();
    await vi.advanceTimersByTimeAsync(10);
  }
  expect(asked.length).toBeGreaterThanOrEqual(3);
  expect(asked.length).toBeLessThanOrEqual(5);
  asked = [];
  epoch = 9;
  view.refresh();
  await vi.advanceTimersByTimeAsync(250);
  expect(asked).toContain("tree");
  await vi.advanceTimersByTimeAsync(5_000);
  expect(asked.filter((what) => what === "status").length).toBeLessThanOrEqual(2);
});

it("says that nobody answers as soon as that is so, not what was well before", async () => {
  view.start();
  await settle();
  expect(view.health).toMatchObject({ status: "HEALTH_OK", monitors: { inQuorum: 1 } });
  expect(view.osds?.get(0)).toMatchObject({ up: true, in: true });
  const before = changes;
  hangs = true;
  await vi.advanceTimersByTimeAsync(1_000);
  view.refresh();
  await vi.advanceTimersByTimeAsync(2_999);
  expect(view.health?.status, "an election takes a moment").toBe("HEALTH_OK");
  await vi.advanceTimersByTimeAsync(1);
  expect(view.health).toMatchObject({
    ...{ status: "HEALTH_ERR", answers: false, monitors: { inQuorum: 0 } },
    checks: [{ code: "NO_ANSWER", summary: expect.stringContaining("last known health was HEALTH_OK") }],
  });
  expect(view.osds).toBeNull();
  expect(changes, "and tells of it").toBe(before + 1);
  await vi.advanceTimersByTimeAsync(12_000);
  expect(view.health?.status).toBe("HEALTH_ERR");
  hangs = false;
  await vi.advanceTimersByTimeAsync(3_000);
  expect(view.health?.status).toBe("HEALTH_OK");
});

it("takes the word of a monitor without a quorum for none", async () => {
  view.start();
  await settle();
  quorum = [];
  await vi.advanceTimersByTimeAsync(15_000);
  expect(view.health).toMatchObject({ status: "HEALTH_ERR", answers: false });
});

it("calls no storage ready that takes no data, however many OSDs are up", async () => {
  [up, minSize] = [2, 2];
  view.start();
  await settle();
  expect(view.health?.osds.up).toBe(2);
  expect(view.storageReady, "both are on one host").toBe(false);
});

it("counts no monitor whose host has failed, though the others have not noticed yet", async () => {
  quorum = ["n1", "n2", "n3"];
  view.start();
  await settle();
  expect(view.health).toMatchObject({ status: "HEALTH_OK", monitors: { total: 3, inQuorum: 3 } });
  lost = ["n2"];
  expect(view.health).toMatchObject({
    status: "HEALTH_WARN",
    checks: [{ code: "MON_DOWN" }],
    monitors: { total: 3, inQuorum: 2 },
  });
  lost = ["n2", "n3"];
  expect(view.health).toMatchObject({ status: "HEALTH_ERR", answers: false, monitors: { inQuorum: 0 } });
});

it("does not repeat a HEALTH_OK that no manager has checked", async () => {
  hasManager = false;
  view.start();
  await settle();
  expect(view.health).toMatchObject({ status: "HEALTH_WARN", checks: [{ code: "MGR_DOWN" }] });
  hasManager = true;
  await vi.advanceTimersByTimeAsync(3_000);
  expect(view.health).toMatchObject({ status: "HEALTH_OK", checks: [] });
});

it.each([
  ["says so before Ceph does", [], "HEALTH_WARN", ["1/3 mons down"]],
  ["keeps an operator's mute of it", [{ code: "MON_DOWN", muted: true }], "HEALTH_OK", []],
])("where a monitor is out of quorum it %s", async (_, said, status, summaries) => {
  [quorum, outside, checks] = [["n1", "n2"], 1, said];
  view.start();
  await settle();
  expect([view.health?.status, view.health?.checks.map(({ summary }) => summary)]).toEqual([
    status,
    summaries,
  ]);
});

it("looks again soon after a change, which Ceph's health follows later, and seldom once all stays the same", async () => {
  view.start();
  await settle();
  up = 0;
  await vi.advanceTimersByTimeAsync(15_000);
  checks = [{ code: "OSD_DOWN", severity: "HEALTH_WARN", message: "1 osds down" }];
  await vi.advanceTimersByTimeAsync(3_000);
  expect(view.health?.checks).toMatchObject([{ code: "OSD_DOWN" }]);
  await vi.advanceTimersByTimeAsync(3_000);
  asked = [];
  await vi.advanceTimersByTimeAsync(14_999);
  expect(asked).toEqual([]);
});

it("wakes who waits for the next look when that has ended, and asks no sooner for it", async () => {
  view.start();
  await vi.advanceTimersByTimeAsync(0);
  const woken = vi.fn();
  void view.nextPoll().then(woken);
  await vi.advanceTimersByTimeAsync(14_999);
  expect(woken).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(woken).toHaveBeenCalledOnce();
});

it("counts as just started for half a minute, whether or not Ceph can be asked", async () => {
  answers = false;
  await vi.advanceTimersByTimeAsync(20_000);
  view.start();
  await vi.advanceTimersByTimeAsync(29_000);
  expect(view.isJustStarted).toBe(true);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(view.isJustStarted).toBe(false);
});

it("reuses the status for two minutes while Ceph rests, but not within half a minute of a refresh", async () => {
  const queries = (): number => asked.filter((one) => one === "status").length;
  isResting = true;
  view.start();
  await vi.advanceTimersByTimeAsync(149_000);
  expect(queries()).toBe(3);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(queries()).toBe(4);
  await view.renewed(1_000);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(queries()).toBe(7);
  isResting = false;
  await vi.advanceTimersByTimeAsync(15_000);
  expect(queries()).toBe(8);
});

it("keeps the time of a reused status", async () => {
  isResting = true;
  view.start();
  await vi.advanceTimersByTimeAsync(30_000);
  const asOf = new Date().toISOString();
  await vi.advanceTimersByTimeAsync(100_000);
  expect(view.health?.asOf).toBe(asOf);
});
