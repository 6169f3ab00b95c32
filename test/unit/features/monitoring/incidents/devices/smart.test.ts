import { expect, it } from "vitest";
import { withSmart } from "../../../../../../src/features/monitoring/incidents/devices/signs.ts";
import {
  parseSmart,
  SmartReader,
} from "../../../../../../src/features/monitoring/incidents/devices/smart.ts";

const ata = (passed: boolean, attributes: Record<string, number>): string =>
  JSON.stringify({
    json_format_version: [1, 0],
    model_name: "EXAMPLE HD4000",
    serial_number: "EX-0001",
    smart_status: { passed },
    ata_smart_attributes: {
      revision: 16,
      table: Object.entries(attributes).map(([name, value]) => ({
        name,
        value: 100,
        raw: { value, string: String(value) },
      })),
    },
  });
const nvme = (critical_warning: number, percentage_used: number): string =>
  JSON.stringify({
    smart_status: { passed: critical_warning === 0, nvme: { value: critical_warning } },
    nvme_smart_health_information_log: { critical_warning, percentage_used, media_errors: 0 },
  });

it.each<[string, string, string[] | undefined]>([
  ["an old but stable disk", ata(true, { Reallocated_Sector_Ct: 40, Raw_Read_Error_Rate: 123_456_789 }), []],
  ["a disk that fails its own test", ata(false, {}), ["SMART reports that the disk is failing."]],
  ["pending sectors", ata(true, { Current_Pending_Sector: 8 }), ["SMART reports 8 unreadable sectors."]],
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
  expect(parseSmart(output)?.signs).toEqual(signs);
});

it("counts only the defects that are new, and keeps the verdict while the disk sleeps", () => {
  const found = { role: "data", name: "sdb", model: "EXAMPLE", serial: "", led: null, bytes: 1 } as const;
  const reporting = (count: number) => parseSmart(ata(true, { Reallocated_Sector_Ct: count }));
  const first = withSmart(found, undefined, reporting(40));
  expect(first).toMatchObject({ model: "EXAMPLE HD4000", serial: "EX-0001", smart: { signs: [] } });
  const later = withSmart({ ...first, ...found }, first, reporting(52));
  expect(later.smart?.signs).toEqual(["SMART reports at least 10 new defects."]);
  expect(withSmart({ ...later, ...found }, later, null)).toEqual(later);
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
