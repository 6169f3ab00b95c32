import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { compareBuilds, runtimeOfBuild } from "#version/build-order.ts";

const ascending = [
  ...["0.1.0~~", "0.1.0~202611290034.9a", "0.1.0~202611290034.10", "0.1.0~202611290034.d2a4abc1"],
  ...[
    "0.1.0~202611290034.d2a4abc1+ceph20.2.4.202610300808",
    "0.1.0~202611290034.d2a4abc1.mod",
    "0.1.0",
    "0.1.0-1",
  ],
  ...["0.1.0a", "0.1.0+ceph20.2.4.202610300808", "0.1.0+ceph20.2.10.202601010000", "0.1.1~1", "0.10"],
  ...["9007199254740992", "9007199254740993", "1:0"],
];

it("orders builds as dpkg does", () => {
  for (const [index, build] of ascending.entries()) {
    const signs = ascending.map((other) => Math.sign(compareBuilds(build, other)));
    expect(signs, build).toEqual(ascending.map((_, other) => Math.sign(index - other)));
    const previous = ascending[index - 1] ?? "0";
    expect(spawnSync("dpkg", ["--compare-versions", previous, "lt", build]).status, build).toBe(0);
  }
  expect(compareBuilds("0:1.01-0", "1.1")).toBe(0);
});

it("reads the runtime from the build of a self-contained package", () => {
  expect(runtimeOfBuild("0.1.0+ceph20.2.4.202610300808")).toEqual({
    ceph: "20.2.4",
    builtAt: Date.parse("2026-10-30"),
  });
  expect(runtimeOfBuild("0.1.0")).toBeNull();
});
