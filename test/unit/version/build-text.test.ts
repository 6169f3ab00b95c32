import { expect, it } from "vitest";
import { shortBuild, whatIsNew } from "#version/build-text.ts";

it.each([
  ["0.2.0", "0.2.0"],
  ["0.2.0+ceph20.2.4.202610300808", "0.2.0 (2026-10-30 08:08)"],
  ["0.2.0+ceph20.2.4.202610301408", "0.2.0 (2026-10-30 14:08)"],
  ["0.2.0~202611290034.d2a4abc1.mod+ceph20.2.4.20261030", "0.2.0~d2a4abc.mod (2026-10-30)"],
  ["0.2.0+ceph20.2.4.202610300808.202612310240", "0.2.0 (2026-12-31 02:40)"],
  ["0.2.0~202611290034.nogit", "0.2.0~202611290034"],
  ["1:0.2.0-1", "1:0.2.0-1"],
])("shortens %s to %s", (build, short) => {
  expect(shortBuild(build)).toBe(short);
});

it.each([
  [
    "0.2.0+ceph20.2.4.202611300808",
    ["MicroCeph Mesh itself is unchanged.", expect.stringContaining("newer fixes")],
  ],
  ["0.3.0+ceph20.2.5.202610300808", ["MicroCeph Mesh 0.3.0 replaces 0.2.0.", "Ceph 20.2.5 replaces 20.2.4."]],
  ["0.2.0+ceph20.2.4.202610300808", []],
  ["0.1.0+ceph20.2.4.202612300808", []],
])("says what is new in %s", (build, news) => {
  expect(whatIsNew("0.2.0+ceph20.2.4.202610300808", build)).toEqual(news);
});
