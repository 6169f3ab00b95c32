import { expect, it } from "vitest";
import { plainWords, size, typedSize } from "../../../src/web/model/words.ts";

it.each([
  ["osd.3 on n1 is down.", "Disk 3 on n1 is down."],
  ["The ingress is offline on n1.", "The virtual IP service is offline on n1."],
  ["Host host-2 does not answer.", "Node host-2 does not answer."],
  ["An OSD holds 2 replicas on 3 hosts.", "A disk holds 2 copies on 3 nodes."],
  ["Run `microceph explain osd.3` for osd.3.", "Run `microceph explain osd.3` for disk 3."],
  ["Ceph cannot restore /var/osd.3/block.", "The cluster cannot restore /var/osd.3/block."],
  ["mgr.n1 on n1 has crashed.", "A storage service on n1 has crashed."],
  ["osd.3 on n1 has crashed.", "Disk 3 on n1 has crashed."],
])("translates %s", (text, plain) => {
  expect(plainWords(text)).toBe(plain);
});

it("rounds a size to one decimal", () => {
  expect([0, 1536, 500 * 2 ** 30].map(size)).toEqual(["0 B", "1.5 KiB", "500 GiB"]);
});

it("accepts a typed size only with a unit", () => {
  expect(["2 TiB", "500m", "500", "0 GiB", "lots"].map(typedSize)).toEqual([
    2 ** 41,
    500 * 2 ** 20,
    undefined,
    undefined,
    undefined,
  ]);
});
