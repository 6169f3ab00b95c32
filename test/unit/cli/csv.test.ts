import { expect, it } from "vitest";
import { csvTable } from "#cli/render/table.ts";

it("marks text that a spreadsheet would evaluate", () => {
  expect(csvTable([["=1+1", "+a", "-1+1", "@SUM(A1)", " =1", '=a,"b"']])).toBe(
    `'=1+1,'+a,'-1+1,'@SUM(A1),' =1,"'=a,""b"""\n`,
  );
});

it("leaves numbers, dashes and ordinary names as they are", () => {
  expect(csvTable([["-1", "+2.5", "-", "a=b", "alice@example.com"]])).toBe(
    "-1,+2.5,-,a=b,alice@example.com\n",
  );
});
