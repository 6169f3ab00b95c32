import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { LocalStore } from "#state/store/local-store.ts";
import { SimulatedTraffic } from "#test/support/simulated-traffic.ts";

const minuteMs = 60_000;
const dayMs = 1440 * minuteMs;

describe("the recorder of trends", () => {
  let directory: string;
  let store: LocalStore;
  let otherStore: LocalStore;
  let world: SimulatedTraffic;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "trends-"));
    [store, otherStore] = [
      LocalStore.open(join(directory, "a.db")),
      LocalStore.open(join(directory, "b.db")),
    ];
    // These tests kill no process, and would otherwise wait for thousands of syncs.
    for (const { db } of [store, otherStore]) db.exec("PRAGMA synchronous = OFF");
    world = new SimulatedTraffic();
  });
  afterEach(() => {
    store.close();
    otherStore.close();
    rmSync(directory, { recursive: true });
  });

  it("gives rates and latencies, and a gap while Ceph is unknown", async () => {
    const recorder = world.recorder(store);
    await world.run([recorder], 3, 600_000);
    world.isCephKnown = false;
    await world.run([recorder], 2, 600_000);
    world.isCephKnown = true;
    await world.run([recorder], 2, 0);
    const hour = await recorder.traffic("hour");
    // The first tick after a start or a gap only reads the counters. The last interval has just begun.
    expect(hour.writeBytesPerSecond.slice(-8)).toEqual([null, 600_000, 600_000, null, null, null, 0, null]);
    expect(hour.writeLatencyMs.slice(-8)).toEqual([null, 5, 5, null, null, null, null, null]);
    expect((await recorder.traffic("day")).writeBytesPerSecond.at(-1)).toBe(400_000);
  });

  it("has saved each busy minute when the daemon is killed", async () => {
    await world.run([world.recorder(store)], 4, 600_000);
    const { writeBytesPerSecond } = await world.recorder(store).traffic("hour");
    expect(writeBytesPerSecond.slice(-4)).toEqual([600_000, 600_000, 600_000, null]);
  });

  it("writes twice an hour and asks other members every five minutes while the cluster is idle", async () => {
    const recorder = world.recorder(store);
    await world.run([recorder], 10, 100);
    const transaction = vi.spyOn(store, "transaction");
    world.remoteReadings = 0;
    await world.run([recorder], 120, 100);
    expect([transaction.mock.calls.length, world.remoteReadings]).toEqual([4, 24]);
    expect(new Set((await recorder.traffic("hour")).writeBytesPerSecond.slice(0, -1))).toEqual(new Set([0]));
  });

  it("counts a burst in the minute in which it ends an idle time", async () => {
    const recorder = world.recorder(store);
    await world.run([recorder], 4, 0);
    await world.run([recorder], 1, 600_000);
    expect((await recorder.traffic("hour")).writeBytesPerSecond.slice(-4)).toEqual([0, 0, 600_000, null]);
  });

  it("fills the time in which it was down from another member", async () => {
    const other = world.recorder(otherStore);
    await world.run([world.recorder(store), other], 3, 600_000);
    await world.run([other], 20, 900_000);
    const restarted = world.recorder(store, other);
    await world.run([other, restarted], 2, 300_000);
    expect(restarted.records().traffic.hour).toEqual(other.records().traffic.hour);
    expect(
      (await restarted.traffic("hour")).writeBytesPerSecond.filter((rate) => rate === 900_000),
    ).toHaveLength(20);
  });

  it("copies the history again for later requests if it gets no ticks", async () => {
    const voter = world.recorder(otherStore);
    const passive = world.recorder(store, voter);
    await passive.usage("month", "cluster");
    await world.run([voter], 10, 0);
    await passive.usage("month", "cluster");
    expect(passive.records().usage.month).toHaveLength(1);
  });

  it.each([
    ["a year ahead", 365 * dayMs],
    ["a year behind", -365 * dayMs],
    ["an hour ahead", 60 * minuteMs],
  ])("keeps its history and its rates when the clock is %s for five minutes", async (_, stepMs) => {
    const recorder = world.recorder(store);
    await world.run([recorder], 180, 600_000);
    world.wallMs += stepMs;
    await world.run([recorder], 5, 900_000);
    world.wallMs -= stepMs;
    await world.run([recorder], 120, 600_000);
    const rates = (await world.recorder(store).traffic("day")).writeBytesPerSecond.filter(
      (rate) => rate !== null,
    );
    expect(new Set(rates)).toEqual(new Set([600_000]));
    expect(rates.length).toBeGreaterThanOrEqual(29);
  });

  it("stores a bounded number of rows, and none of another cluster", async () => {
    store.put("trends/other/traffic/hour/1", {});
    const recorder = world.recorder(store);
    for (let round = 0; round < 6000; round += 1) {
      await world.run([recorder], 1, 600_000);
      world.wallMs += 96 * minuteMs;
    }
    expect(store.list("trends/")).toHaveLength(806);
  });

  it("keeps recording on a full disk, and saves everything afterwards", async () => {
    const recorder = world.recorder(store);
    const put = vi.spyOn(store, "put").mockImplementation(() => {
      throw new Error("no space left on device");
    });
    await world.run([recorder], 4, 600_000);
    put.mockRestore();
    await world.run([recorder], 1, 0);
    const { writeBytesPerSecond } = await world.recorder(store).traffic("hour");
    expect(writeBytesPerSecond.slice(-5)).toEqual([600_000, 600_000, 600_000, 0, null]);
  });

  it("measures shares every six hours, and names the day on which a quota is reached", async () => {
    const recorder = world.recorder(store);
    await world.run([recorder], 5, 0);
    for (let quarter = 1; quarter <= 8; quarter += 1) {
      world.wallMs += 357 * minuteMs;
      world.shares = [{ name: "photos", bytes: 250 * quarter, quotaBytes: 12_000, pools: [] }];
      await world.run([recorder], 3, 0);
    }
    expect(world.surveys).toBe(9);
    const photos = (await recorder.usage("month", "all")).items.find(({ name }) => name === "photos");
    expect(photos).toMatchObject({ bytes: 2000, freeBytes: 10_000 });
    expect(photos?.history.slice(-10)).toEqual([null, 250, 500, 750, 1000, 1250, 1500, 1750, 2000, 2000]);
    expect((Date.parse(photos?.fullAt ?? "") - world.wallMs) / dayMs).toBeCloseTo(10, 1);
  });
});
