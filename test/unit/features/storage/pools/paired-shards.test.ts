import { expect, it } from "vitest";
import { singleDiskConditions } from "#features/storage/pools/paired-shards.ts";

const rules = [
  { id: 1, name: "microceph_erasure_3x2_hdd", deviceClass: "hdd" },
  { id: 2, name: "microceph_erasure_host_hdd", deviceClass: "hdd" },
];
const disk = (host: string, deviceClass = "hdd", crushWeight = 1) => ({ host, deviceClass, crushWeight });
const paired = ["n1", "n2", "n3"].flatMap((host) => [disk(host), disk(host)]);

it.each([
  ["one disk", 1, [disk("n4")], true],
  ["a second disk of another class", 1, [disk("n4"), disk("n4", "ssd")], true],
  ["a second disk that is drained", 1, [disk("n4"), disk("n4", "hdd", 0)], true],
  ["two disks", 1, [disk("n4"), disk("n4")], false],
  ["no disk of the class", 1, [disk("n4", "ssd")], false],
  ["one disk, if it stores one shard", 2, [disk("n4")], false],
])("judges a fourth host with %s", (_, crushRule, added, isReported) => {
  const maps = { pools: [{ name: "archive.data", crushRule }], rules, osds: [...paired, ...added] };
  const condition = { code: "SECOND_DISK_NEEDED", text: expect.stringContaining("second hdd disk to n4") };
  expect(singleDiskConditions(maps)).toMatchObject(isReported ? [condition] : []);
});
