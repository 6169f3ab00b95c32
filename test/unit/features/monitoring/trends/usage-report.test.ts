import { describe, expect, it } from "vitest";
import { type UsageFacts, usageRecordOf, usageReport } from "#features/monitoring/trends/usage-report.ts";
import type { PoolCapacity } from "#features/storage/capacity/contract.ts";

const now = Date.parse("2026-03-01T00:00:00Z");
const fullAt = "2026-06-01T00:00:00.000Z";

function pool(name: string, more: Partial<PoolCapacity>): PoolCapacity {
  return {
    pool: name,
    writableBytes: 900,
    limit: "",
    fullAt,
    size: 3,
    erasure: false,
    failure_domain: "host",
    places: 3,
    internal: false,
    storedBytes: 100,
    growthBytesPerDay: 10,
    survives: { hosts: 1, disks: 1, text: "any one host", reasons: [] },
    ...more,
  };
}

function facts(pools: readonly PoolCapacity[], survey: UsageFacts["survey"] = null): UsageFacts {
  return { capacity: { pools, space: pools[0] ?? null }, survey, recent: [], now };
}

describe("the usage report", () => {
  it("adds up the pools of clients, and takes the forecast from the capacity report", () => {
    const { items } = usageReport(
      facts([pool("a", {}), pool("b", {}), pool(".mgr", { internal: true })]),
      [],
    );
    expect(items.map(({ name }) => name)).toEqual(["", "a", "b"]);
    expect(items[0]).toMatchObject({ bytes: 200, freeBytes: 900, growthBytesPerDay: 20, fullAt });
  });

  it("gives a share the free space and the date of the pool that holds its data", () => {
    const pools = [pool("data", { storedBytes: 0 }), pool("erasure", { writableBytes: 50, fullAt: null })];
    const share = [{ name: "photos", bytes: 100, quotaBytes: 500, pools: ["data", "erasure"] }];
    const { items, unmeasured } = usageReport(facts(pools, { share, bucket: null }), []);
    expect(items[1]).toMatchObject({ name: "photos", freeBytes: 50, fullAt: null });
    expect(unmeasured).toEqual(["bucket"]);
  });

  it("records nothing from an outdated reading", () => {
    expect(usageRecordOf(facts([pool("a", { writableBytes: null })])).bytes).toEqual({});
  });

  it("lists and records only the 50 largest buckets", () => {
    const bucket = Array.from({ length: 70 }, (_, bytes) => ({
      name: `b${bytes}`,
      bytes,
      quotaBytes: null,
      pools: [],
    }));
    const many = facts([], { share: [], bucket });
    const { items, omitted } = usageReport(many, []);
    expect([items[1]?.name, items.at(-1)?.name, omitted]).toEqual(["b69", "b20", 20]);
    expect(Object.keys(usageRecordOf(many).bytes)).toHaveLength(50);
  });
});
