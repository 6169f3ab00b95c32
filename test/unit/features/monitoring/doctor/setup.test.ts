import { expect, it } from "vitest";
import { setupFindings } from "#features/monitoring/doctor/feature.ts";

it.each([
  [[], 0, ["NO_DISKS"]],
  [["n2"], 3, ["NODES_PENDING"]],
  [[], undefined, []],
])("pending %j and %s OSDs: %j", (pending, osds, codes) => {
  expect(setupFindings(pending, osds).map(({ code }) => code)).toEqual(codes);
});
