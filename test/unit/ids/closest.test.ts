import { expect, test } from "vitest";
import { closest } from "#ids/closest.ts";

test.each([
  ["n2", ["n1", "n12", "attic"], "n1"],
  ["atitc", ["n1", "attic"], "attic"],
  ["ATTIK", ["n1", "attic"], "attic"],
  ["cellar", ["n1", "attic"], undefined],
  ["n", [], undefined],
])("%s among %j", (text, names, expected) => {
  expect(closest(text, names)).toBe(expected);
});
