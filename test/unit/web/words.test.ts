import { expect, it } from "vitest";
import { size, typedSize } from "#web/model/words.ts";

it("rounds a size to one decimal", () => {
  expect([0, 1536, 500 * 2 ** 30].map(size)).toEqual(["0 B", "1.5 KiB", "500 GiB"]);
});

it("reads a decimal comma, but not one that could separate thousands", () => {
  expect(["1,5 GB", "1,25G", "1,500 GB", "1,5"].map(typedSize)).toEqual([
    1.5 * 2 ** 30,
    1.25 * 2 ** 30,
    undefined,
    undefined,
  ]);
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
