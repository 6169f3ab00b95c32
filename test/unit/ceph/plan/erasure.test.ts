import { expect, it } from "vitest";
import { allowsOptimizations, automaticProfile, spreadOf } from "#ceph/plan/erasure.ts";

it.each([
  [[8], null],
  [[4, 4], null],
  [[2, 2, 1], null],
  [[2, 2, 2], { k: 3, m: 3 }],
  [[1, 1, 1, 1], { k: 2, m: 2 }],
  [[1, 1, 1, 1, 1], { k: 3, m: 2 }],
  [[1, 1, 1, 1, 1, 1, 1, 1], { k: 4, m: 2 }],
])("chooses a profile for hosts with %j disks", (disks, profile) => {
  expect(automaticProfile(disks)).toEqual(profile);
});

it("does not put 4+2 on three hosts, where the loss of one would stop all I/O", () => {
  expect(spreadOf({ k: 4, m: 2 }, [2, 2, 2])).toBeNull();
  expect(spreadOf({ k: 4, m: 2 }, [6])).toEqual({ domain: "osd" });
});

it.each([
  ["tentacle", ["20.2.4", "21.2.0"], true],
  ["tentacle", ["20.2.4", "20.2.2"], false],
  ["squid", ["20.2.4"], false],
  ["unknown", ["20.2.4"], false],
  ["tentacle", [], false],
])("decides on the optimizations for %s with OSDs of %j", (release, versions, allowed) => {
  expect(allowsOptimizations(release, versions)).toBe(allowed);
});
