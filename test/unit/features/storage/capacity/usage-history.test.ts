import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { UsageHistory } from "#features/storage/capacity/usage-history.ts";
import { LocalStore } from "#state/store/local-store.ts";

const start = Date.parse("2026-01-01T00:00:00Z");
const hours = (count: number): number => start + count * 3_600_000;

describe("the usage history", () => {
  let directory: string;
  let store: LocalStore;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "usage-history-"));
    store = LocalStore.open(join(directory, "state.db"));
  });
  afterEach(() => {
    store.close();
    rmSync(directory, { recursive: true });
  });

  it("gives a trend after one day, and keeps it across a restart", () => {
    const history = new UsageHistory(store, "a");
    expect(history.growthPerDay(1)).toBeNull();
    for (let hour = 0; hour < 24; hour += 1) history.record({ at: hours(hour), stored: { 1: hour * 100 } });
    expect(history.growthPerDay(1)).toBeNull();
    history.record({ at: hours(24), stored: { 1: 2400, 2: 7 } });
    const restarted = new UsageHistory(store, "a");
    expect([restarted.growthPerDay(1), restarted.growthPerDay(2)]).toEqual([2400, null]);
  });

  it("stores one sample per hour for two weeks", () => {
    const history = new UsageHistory(store, "a");
    // Growth that ended more than two weeks ago no longer counts.
    for (let hour = 0; hour < 400; hour += 0.5) {
      history.record({ at: hours(hour), stored: { 1: Math.min(hour, 50) } });
    }
    expect(store.list("capacity/")).toHaveLength(14 * 24 + 1);
    expect(history.growthPerDay(1)).toBe(0);
  });

  it("forgets samples from the future and samples of another cluster", () => {
    const history = new UsageHistory(store, "a");
    history.record({ at: hours(100), stored: { 1: 5 } });
    history.record({ at: hours(0), stored: { 1: 9 } });
    expect(history.growthPerDay(1)).toBeNull();
    new UsageHistory(store, "b");
    expect(store.list("capacity/")).toEqual([]);
  });
});
