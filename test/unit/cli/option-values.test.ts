import { expect, it } from "vitest";
import { collect } from "#cli/option-values.ts";

it.each(["n2,n3", "n2, n3,", "\ufeffn2\r\nn3\r", '"n2";"n3"', "n2\tn3"])("reads the list %j", (list) => {
  expect(collect(list, ["n1"])).toEqual(["n1", "n2", "n3"]);
});

it("does not take a list of blanks for an option that was left out", () => {
  expect(collect(" \r", [])).toEqual([" \r"]);
});
