import { expect, it } from "vitest";
import { matchesSearch } from "#web/model/search.ts";

it.each([
  ["", true],
  ["cafe", true],
  [" TEAM  café ", true],
  ["cafe\u0301", true],
  ["cafe plans", false],
])("finds the name Café team by %j: %s", (search, isFound) => {
  expect(matchesSearch("Café team", search)).toBe(isFound);
});
