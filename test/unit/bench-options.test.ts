import { expect, test } from "vitest";
import { benchOptions } from "#test/bench/options.ts";

const parse = (line: string) => benchOptions(line.split(" "), ["rest", "shares-import", "shares-speed"]);

test.each(["--help", "-h", "rest --help"])("`bench -- %s` asks for help", (line) => {
  expect(parse(line).action).toBe("help");
});

test("replaces a group with its benchmarks", () => {
  expect(parse("shares rest --runs 2")).toMatchObject({
    action: "run",
    names: ["shares-import", "shares-speed", "rest"],
    runs: 2,
  });
});

test.each([
  ["rest share", 'no benchmark "share"'],
  ["rest --runs many", "--runs takes a whole number"],
  ["rest --fast", "Run: npm run bench -- --help"],
])("refuses `%s` before any benchmark runs", (line, message) => {
  expect(() => parse(line)).toThrow(message);
});
