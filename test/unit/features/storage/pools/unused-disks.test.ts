import { expect, it } from "vitest";
import { unusedDiskConditions } from "#features/storage/pools/unused-disks.ts";

const rules = [{ id: 0 }, { id: 1, deviceClass: "hdd" }, { id: 2, deviceClass: "ssd" }];
const osds = ["hdd", "ssd"].map((deviceClass, id) => ({ name: `osd.${id}`, deviceClass, crushWeight: 1 }));

it.each([
  [[1], [{ code: "DISK_UNUSED", text: expect.stringContaining("no pool uses the ssd disks (osd.1)") }]],
  [[1, 2], []],
  [[1, 0], []],
  [[], []],
])("with pools on the rules %j, reports the disks that stay empty", (ids, expected) => {
  expect(unusedDiskConditions({ pools: ids.map((crushRule) => ({ crushRule })), rules, osds })).toMatchObject(
    expected,
  );
});
