import { expect, it } from "vitest";
import type { DeviceRecord } from "#ceph/daemons/osd/osd-device-records.ts";
import { acceptedValues, acceptValues } from "#features/monitoring/incidents/devices/accepted-values.ts";
import { withSigns, withSmart } from "#features/monitoring/incidents/devices/signs.ts";
import { parseSmart, SmartReader } from "#features/monitoring/incidents/devices/smart.ts";
import { MemoryStore } from "#test/support/memory-store.ts";

/** Each attribute is written as its number and its name in drivedb.h, with its raw value and its normalised value. */
const ata = (
  passed: boolean,
  attributes: Record<
    string,
    number | readonly [raw: number | string, normalised: number, whenFailed?: string]
  >,
  more: object = {},
): string =>
  JSON.stringify({
    json_format_version: [1, 0],
    model_name: "EXAMPLE HD4000",
    serial_number: "EX-0001",
    in_smartctl_database: true,
    smart_status: { passed },
    ata_smart_attributes: {
      revision: 16,
      table: Object.entries(attributes).map(([title, values]) => {
        const [id, name] = title.split(" ");
        const [raw, value, when_failed = ""] = typeof values === "number" ? [values, 100] : values;
        const shown = { value: typeof raw === "number" ? raw : 12_345, string: String(raw) };
        return { id: Number(id), name, value, when_failed, raw: shown };
      }),
    },
    ...more,
  });
const worn = "SMART reports that the disk has used up its rated write endurance.";
const nvme = (critical_warning: number, percentage_used: number): string =>
  JSON.stringify({
    smart_status: { passed: critical_warning === 0, nvme: { value: critical_warning } },
    nvme_smart_health_information_log: { critical_warning, percentage_used, media_errors: 0 },
  });

/** A disk that is read again and again. */
function watchedDisk() {
  const store = new MemoryStore();
  const found = { role: "data", name: "sdb", model: "", serial: "", led: null, bytes: 1 } as const;
  let record: DeviceRecord = found;
  return {
    read: (output: string): DeviceRecord => {
      record = withSmart({ ...record, ...found }, record, parseSmart(output), 0);
      return withSigns(record, 0, acceptedValues(store, record));
    },
    accept: (serial: string) => acceptValues(store, [record], serial),
  };
}
const unknown = { in_smartctl_database: false };

it.each<[string, string, string[] | undefined]>([
  [
    "an old but stable disk",
    ata(true, { "5 Reallocated_Sector_Ct": 40, "1 Raw_Read_Error_Rate": 123_456_789 }),
    [],
  ],
  ["a disk that fails its own test", ata(false, {}), ["SMART reports that the disk is failing."]],
  [
    "pending sectors",
    ata(true, { "197 Current_Pending_Sector": 8 }),
    ["SMART reports 8 unreadable sectors."],
  ],
  [
    "a worn-out SSD with the vendor's own attribute names",
    ata(true, { "5 Reallocate_NAND_Blk_Cnt": 500, "202 Percent_Lifetime_Remain": [100, 0] }),
    ["SMART reports at least 100 reallocated sectors.", worn],
  ],
  ["wear in smartctl's summary", ata(true, {}, { endurance_used: { current_percent: 100 } }), [worn]],
  [
    "a summary that smartctl has guessed for an unknown model",
    ata(
      true,
      { "177 Wear_Leveling_Count": [0, 0] },
      { in_smartctl_database: false, endurance_used: { current_percent: 100 } },
    ),
    [],
  ],
  ["a wear indicator that stops at 1", ata(true, { "233 Media_Wearout_Indicator": [0, 1] }), [worn]],
  ["a new SSD whose indicator counts up", ata(true, { "230 Media_Wearout_Indicator": [0, 1] }), []],
  [
    "an SSD whose raw value contradicts the summary",
    ata(true, { "231 SSD_Life_Left": [100, 0] }, { endurance_used: { current_percent: 100 } }),
    [],
  ],
  [
    "an SSD whose attribute names are only guessed",
    ata(true, { "233 Media_Wearout_Indicator": [0, 0] }, { in_smartctl_database: false }),
    [],
  ],
  [
    "renamed pending sectors",
    ata(true, { "197 Pending_Sector_Count": 3 }),
    ["SMART reports 3 unreadable sectors."],
  ],
  [
    "numbers that a vendor reuses",
    ata(true, { "198 Host_Reads_GiB": 900, "197 Current_Pending_ECC_Cnt": 1 }),
    [],
  ],
  ["a raw value with two counters", ata(true, { "198 Uncorrectable_Sector_Ct": ["0/12345", 100] }), []],
  [
    "an attribute at its limit",
    ata(true, { "184 End-to-End_Error": [9, 91, "now"], "190 Airflow_Temperature_Cel": [60, 40, "now"] }),
    ["SMART reports that attribute 184 (End-to-End_Error) has reached the manufacturer's limit."],
  ],
  ["an NVMe disk that is only hot", nvme(2, 3), []],
  ["an NVMe disk without spare blocks", nvme(1, 3), ["SMART reports that the disk is failing."]],
  [
    "a worn-out NVMe disk",
    nvme(0, 104),
    ["SMART reports that the disk has used up its rated write endurance."],
  ],
  [
    "a sleeping disk",
    '{"smartctl":{"messages":[{"string":"Device is in STANDBY mode, exit(2)"}],"exit_status":2}}',
    undefined,
  ],
  ["a smartctl without JSON", "unrecognized option --json", undefined],
])("judges %s", (_, output, signs) => {
  const record = watchedDisk().read(output);
  expect(record.smart && record.signs).toEqual(signs);
});

it("counts the raw values of an unknown model only when they grow", () => {
  const { read } = watchedDisk();
  const signs = (pending: number, offline: number) =>
    read(
      ata(true, { "5 Reallocated_Sector_Ct": 900, "197 Pending": pending, "198 Offline": offline }, unknown),
    ).signs;
  expect([signs(1, 40_000), signs(0, 40_000), signs(1, 40_000)]).toEqual([[], [], []]);
  expect(signs(2, 40_000)).toEqual(["SMART reports 2 unreadable sectors."]);
});

it("notices new unreadable sectors of an unknown model after the first ones were rewritten", () => {
  const { read } = watchedDisk();
  const signs = (pending: number) => read(ata(true, { "197 Pending": pending }, unknown)).signs?.length;
  expect([200, 0, 150].map(signs)).toEqual([0, 0, 1]);
});

it("ignores the flipping attribute of an MX500 that smartctl does not know", () => {
  const { read } = watchedDisk();
  const signs = (pending: number) =>
    read(ata(true, { "197 Current_Pending_Sector": pending }, { ...unknown, model_name: "CT4000MX500SSD1" }))
      .signs;
  expect([signs(0), signs(1)]).toEqual([[], []]);
});

it("lets the owner accept the present values of one disk, and reports any change", () => {
  const { read, accept } = watchedDisk();
  const report = (pending: number, more = {}, passed = true) =>
    read(ata(passed, { "232 Available_Reservd_Space": [0, 1, "now"], "197 Pending": pending }, more));
  expect(report(20)).toMatchObject({ isAcceptable: true, signs: { length: 2 } });
  expect(() => accept("EX-0002")).toThrow(/no disk with the serial number EX-0002/);
  expect(accept("EX-0001")).toHaveLength(2);
  expect(report(20)).toMatchObject({ isAcceptable: false, signs: [] });
  expect(report(21).signs).toEqual(["SMART reports at least 10 unreadable sectors."]);
  expect(report(20, {}, false)).toMatchObject({
    isAcceptable: false,
    signs: ["SMART reports that the disk is failing."],
  });
  expect(report(20, { serial_number: "EX-0002" }).signs, "another disk in the same bay").toHaveLength(2);
});

it("counts only the defects that are new, and keeps the verdict while the disk sleeps", () => {
  const found = { role: "data", name: "sdb", model: "EXAMPLE", serial: "", led: null, bytes: 1 } as const;
  const reporting = (count: number) => parseSmart(ata(true, { "5 Reallocated_Sector_Ct": count }));
  const first = withSmart(found, undefined, reporting(40), 0);
  expect(first).toMatchObject({ model: "EXAMPLE HD4000", serial: "EX-0001", smart: { signs: [] } });
  const later = withSmart({ ...first, ...found }, first, reporting(52), 0);
  expect(withSigns(later, 0).signs).toEqual(["SMART reports at least 10 new defects."]);
  expect(withSmart({ ...later, ...found }, later, null, 0)).toEqual(later);
});

it("does not call defects new that an earlier version did not recognise", () => {
  const found = { role: "data", name: "sdb", model: "", serial: "EX-0001", led: null, bytes: 1 } as const;
  const before = { ...found, smart: { signs: [], baseline: 0 } };
  const report = parseSmart(ata(true, { "5 Retired_Block_Count": 30 }));
  expect(withSmart(before, before, report, 0).smart).toMatchObject({ signs: [], baseline: 30 });
});

it("does not wake a disk, gives up on one that hangs, and does not ask that one again", async () => {
  const calls: (readonly string[])[] = [];
  const reader = new SmartReader((_, args) => {
    calls.push(args);
    return args.at(-1) === "/dev/sdb"
      ? new Promise(() => {})
      : Promise.resolve({ exitCode: 8, stdout: ata(false, {}), stderr: "" });
  }, 20);
  expect([await reader.read("/dev/sdb"), await reader.read("/dev/sdb")]).toEqual([null, null]);
  expect(await reader.read("/dev/sdc")).toMatchObject({ isFailing: true });
  expect(calls.map((args) => args.slice(-2))).toEqual([
    ["--nocheck=standby", "/dev/sdb"],
    ["--nocheck=standby", "/dev/sdc"],
  ]);
});
