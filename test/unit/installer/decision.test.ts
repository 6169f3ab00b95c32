import { describe, expect, it } from "vitest";
import { clusterDataKinds } from "#ceph/disks/signature.ts";
import { type DiskFacts, decide } from "#installer/decision.ts";
import { planPartitions } from "#installer/layout.ts";
import { permit } from "#installer/write-disk.ts";
import { area, disk, installed } from "./disks.ts";

const unattended = (...disks: DiskFacts[]) => decide(disks).unattended?.disk.path;
const planOf = (one: DiskFacts) => decide([one]).plans[0] ?? expect.unreachable();
const unfinished = { installation: "unfinished", areas: [area(null, "unknown")] } as const;

describe("without a person", () => {
  it("takes the smallest disk of at least 30 GB, and prefers an SSD to a hard disk to eMMC", () => {
    const [emmc, hard] = [disk("emmc", 32, { medium: "eMMC" }), disk("hard", 80, { medium: "hard disk" })];
    expect(unattended(emmc, hard, disk("large", 900), disk("small", 120), disk("tiny", 29))).toBe(
      "/dev/small",
    );
    expect(unattended(emmc, hard)).toBe("/dev/hard");
    expect(unattended(emmc)).toBe("/dev/emmc");
  });

  it("never takes an external disk, and ignores its contents", () => {
    const usb = disk("usb", 40, { isInternal: false });
    expect(unattended(usb)).toBeUndefined();
    expect(unattended({ ...usb, areas: [area(null, "backup")] }, disk("sda", 500))).toBe("/dev/sda");
  });

  it.each<[string, Partial<DiskFacts>]>([
    ["is unreadable", { fault: "cannot be read", areas: [] }],
    ["holds unknown data", { areas: [area(null, "unknown")] }],
    ["has an empty partition table", { areas: [area(null, "partition-table")] }],
    ["has a blank partition", { areas: [area(null, null), area(1, null)] }],
    ["is too small, but holds data", { bytes: 1e9, areas: [area(null, "other")] }],
    ["is external, and holds our system", { ...installed, isInternal: false }],
  ])("does not take a blank disk if another disk %s", (_, facts) => {
    expect(unattended(disk("sda", 100), disk("sdb", 100, facts))).toBeUndefined();
  });

  it("resumes an unfinished installation beside disks with data", () => {
    const osd = disk("sdb", 100, { areas: [area(null, "osd")] });
    expect(unattended(osd, disk("sda", 100, unfinished))).toBe("/dev/sda");
    expect(unattended(osd, disk("sda", 100, { ...installed, installation: "unfinished" }))).toBe("/dev/sda");
  });

  it("does not resume beside another installation, or over an OSD", () => {
    expect(unattended(disk("sda", 100, unfinished), disk("sdb", 100, unfinished))).toBeUndefined();
    expect(unattended(disk("sda", 100, unfinished), disk("sdb", 100, installed))).toBeUndefined();
    expect(unattended(disk("sda", 100, { ...unfinished, areas: [area(null, "osd")] }))).toBeUndefined();
  });
});

describe.each([...clusterDataKinds, "volume-member"] as const)("content of the kind %s", (kind) => {
  it("keeps a disk from getting a new table", () => {
    for (const areas of [[area(null, kind)], [area(null, "partition-table"), area(5, kind)]]) {
      expect(planOf(disk("sda", 100, { areas })).refusal).toContain("may hold the only copy");
    }
  });

  it("is kept in our own layout, unless it is in the system's place", () => {
    const layout = (...areas: ReturnType<typeof area>[]) => planOf(disk("sda", 100, { ...installed, areas }));
    const table = area(null, "partition-table");
    expect(layout(table, area(1, "other"), area(2, "other"), area(3, kind))).toMatchObject({
      refusal: null,
      erased: [{ number: 1 }, { number: 2 }],
    });
    expect(layout(table, area(1, "other"), area(2, kind)).refusal).toContain("/dev/sda2");
    expect(layout(area(null, kind), area(1, "other"), area(2, "other")).refusal).toContain("/dev/sda ");
  });
});

it("refuses a disk with partitions that it could not probe, even in our own layout", () => {
  const hidden = { ...installed, areas: [area(null, "partition-table")], hasHiddenPartitions: true };
  expect(planOf(disk("sda", 100, hidden)).refusal).toContain("table is damaged");
  expect(unattended(disk("sda", 100, { ...hidden, installation: "unfinished" }))).toBeUndefined();
});

it("leaves the rest of a large disk for data", () => {
  const [, system, data] = planPartitions(500e9);
  expect(data?.start).toBe((system?.start ?? 0) + (system?.bytes ?? 0));
  expect(data?.start).toBeLessThanOrEqual(64e9);
  expect(data?.bytes).toBeGreaterThan(435e9);
  expect(planPartitions(64.1e9)).toHaveLength(2);
});

it.each<[string, DiskFacts[]]>([
  ["another disk has taken its name", [disk("sda", 100, { serial: "OTHER" })]],
  ["its contents have changed", [disk("sda", 100, { areas: [area(null, "unknown")] })]],
  ["a slow disk has appeared", [disk("sda", 100), disk("sdb", 100, installed)]],
])("refuses the first write to a disk if %s", (_, now) => {
  const chosen = disk("sda", 100);
  expect(permit(planOf(chosen), [chosen], [disk("sda", 100)]).path).toBe("/dev/sda");
  expect(() => permit(planOf(chosen), [chosen], now)).toThrow("nothing was written");
});
