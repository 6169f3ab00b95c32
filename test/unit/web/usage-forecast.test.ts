import { describe, expect, it } from "vitest";
import type { UsageItem } from "#features/monitoring/trends/contract.ts";
import { fullText, usageCurves } from "#web/charts/usage-forecast.ts";

const days = (...counts: number[]): number[] => counts.map((count) => count * 86_400);
const item: UsageItem = {
  kind: "cluster",
  name: "",
  bytes: 60,
  quotaBytes: null,
  freeBytes: 40,
  growthBytesPerDay: 10,
  fullAt: new Date(11 * 86_400_000).toISOString(),
  history: [null, 0, null, 60],
};

describe("the chart of the usage", () => {
  it("starts at the first measurement, keeps a gap, and ends on the day of running full", () => {
    expect(usageCurves(item, days(0, 1, 4, 7))).toEqual({
      times: days(1, 4, 7, 11),
      stored: [0, null, 60, null],
      gaps: [false, true, false, false],
      forecast: [null, null, 60, 100],
      limit: [100, 100, 100, 100],
    });
  });

  it("promises nothing while the usage is unknown", () => {
    const unknown = { ...item, bytes: null, freeBytes: null, fullAt: null, history: [0, null] };
    expect(usageCurves(unknown, days(1, 7))).toMatchObject({
      forecast: null,
      limit: null,
      gaps: [false, true],
    });
    expect(fullText(unknown)).toBe("Unknown");
  });
});
