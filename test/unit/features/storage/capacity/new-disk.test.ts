import { describe, expect, it } from "vitest";
import { parseNewDisks } from "#features/storage/capacity/new-disk.ts";

describe("the disks of capacity --add", () => {
  it.each([
    ["n2=4T", 4e12],
    ["n2=4t", 4e12],
    ["n2=4TB", 4e12],
    [" n2 = 4 TB ", 4e12],
    ["n2=4000G", 4e12],
    ["n2=4000000000000", 4e12],
    ["n2=1.5TB", 1.5e12],
    ["n2=1,5 TB", 1.5e12],
    ["n2=4TiB", 4 * 2 ** 40],
    ["n2=4Ti", 4 * 2 ** 40],
    ["n2=512mib", 2 ** 29],
  ])("reads %j", (text, bytes) => {
    expect(parseNewDisks([text])).toEqual([{ node: "n2", bytes, deviceClass: null }]);
  });

  it("reads lists, counts and device classes", () => {
    expect(parseNewDisks(["n1=1,5T:ssd, n2=2x1T", "n3=1G"]).map(Object.values)).toEqual([
      ["n1", 1.5e12, "ssd"],
      ["n2", 1e12, null],
      ["n2", 1e12, null],
      ["n3", 1e9, null],
    ]);
  });

  it.each([
    ["4T", "not of the form"],
    ["=4T", "not of the form"],
    ["n2=", "not of the form"],
    ["n2=4", "needs a unit"],
    ["n2=-4T", "at least 512 MiB"],
    ["n2=100M", "at least 512 MiB"],
    ["n2=4,000G", "is not a size"],
    ["n2=4T,4T", "is not a size"],
    ["n2=big", "is not a size"],
    ["n2=4P", "no disk larger"],
    ["n2=99x1T", "at most 64 disks"],
  ])("refuses %j", (text, reason) => {
    expect(() => parseNewDisks([text])).toThrow(reason);
  });
});
