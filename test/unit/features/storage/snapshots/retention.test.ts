import { describe, expect, it } from "vitest";
import {
  cephRetention,
  expiredSnapshots,
  formatKeep,
  intervalOf,
  keepText,
  parseKeep,
  scheduledName,
  scheduledTime,
} from "#features/storage/snapshots/scheduling/retention.ts";

const at = (time: string): string => scheduledName(Date.parse(`${time}Z`));

describe("the text of a policy", () => {
  it("is sorted by unit, and translated to Ceph's letters", () => {
    const keep = parseKeep("6mo, 4w,24h,5min");
    expect(formatKeep(keep)).toBe("5min,24h,4w,6mo");
    expect(cephRetention(keep)).toEqual({ m: 5, h: 24, w: 4, M: 6 });
  });

  it.each([
    ["", "must be a list"],
    ["0h", "must be a list"],
    ["12m", "must be a list"],
    ["24h7d", "must be a list"],
    ["1h,2h", "names the unit h twice"],
    ["48h,33d", "would keep 81 snapshots"],
  ])("rejects %j", (text, reason) => {
    expect(keepText.safeParse(text).error?.message).toContain(reason);
  });

  it.each([
    ["5min,1h", "minute"],
    ["24h,7d", "hour"],
    ["4w", "day"],
  ])("%s takes a snapshot every %s", (text, interval) => {
    expect(intervalOf(parseKeep(text))).toBe(interval);
  });
});

describe("pruning", () => {
  it("reads the names that Ceph writes", () => {
    expect(scheduledTime("scheduled-2026-03-01-23_00_01_UTC")).toBe(Date.UTC(2026, 2, 1, 23, 0, 1));
    expect(scheduledTime("scheduled-2026-13-01-23_00_01_UTC")).toBeUndefined();
  });

  it("keeps the newest snapshot of each period, without counting one twice", () => {
    // 2 March 2026 is a Monday.
    const kept = ["03-04T01", "03-04T00", "03-03T23", "03-01T23", "02-28T23"].map((time) =>
      at(`2026-${time}:00`),
    );
    const expired = ["03-03T22", "03-02T23", "02-27T23", "01-31T23"].map((time) => at(`2026-${time}:00`));
    expect(expiredSnapshots([...expired, ...kept], parseKeep("2h,1d,1w,1mo"))).toEqual(expired);
  });

  it("never removes a snapshot that the schedule did not take", () => {
    const others = ["manual-2020-01-01-00_00_00_UTC", "backup-1", "before-restore-x", "scheduled-by-hand"];
    const [old, recent] = [at("2026-01-01T00:00"), at("2026-01-01T01:00")];
    expect(expiredSnapshots([...others, old, recent], parseKeep("1h"))).toEqual([old]);
  });

  it("holds 35 snapshots that reach back a month after the default policy has run for a quarter", () => {
    const start = Date.UTC(2026, 0, 1);
    let names: string[] = [];
    for (let hour = 0; hour <= 90 * 24; hour++) {
      names.push(scheduledName(start + hour * 3_600_000));
      const expired = expiredSnapshots(names, parseKeep("24h,7d,4w"));
      names = names.filter((name) => !expired.includes(name));
    }
    // The last snapshot is of Wednesday, 1 April. The daily ones end on 24 March, and the weekly ones are of Sundays.
    expect([names.length, names[0], names[4]]).toEqual([35, at("2026-03-01T23:00"), at("2026-03-24T23:00")]);
  });
});
