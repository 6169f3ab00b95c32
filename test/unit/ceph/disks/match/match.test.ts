import { describe, expect, it } from "vitest";
import { type MatchFacts, matches } from "#ceph/disks/match/evaluate.ts";
import { parseMatch } from "#ceph/disks/match/parse.ts";
import { patternTest } from "#ceph/disks/match/pattern-test.ts";
import { decimalSize } from "#ids/byte-size.ts";

const disk: MatchFacts = {
  type: "nvme",
  vendor: "Samsung",
  model: "Samsung SSD 970 EVO Plus 1TB",
  size: 2 ** 40,
  devnode: "/dev/disk/by-id/nvme-A",
  kernelPath: "/dev/nvme0n1",
  host: "n1",
};
const test = patternTest();
const holds = (text: string, facts: MatchFacts = disk): boolean => matches(parseMatch(text), facts, test);

describe("sizes", () => {
  it.each<[string, number | undefined]>([
    ["42", 42],
    ["1KiB", 1024],
    ["1kb", 1000],
    ["1.5GiB", 1.5 * 2 ** 30],
    ["2T", 2e12],
    [".5MiB", 2 ** 19],
    ["-1B", -1],
    ["1 GiB", 2 ** 30],
    ["GiB", undefined],
    ["1XB", undefined],
    ["", undefined],
  ])("%j is %s", (text, bytes) => {
    expect(decimalSize(text)).toBe(bytes);
  });
});

describe("an expression", () => {
  it.each<[string, boolean]>([
    ["true", true],
    ["false", false],
    ["and()", true],
    ["or()", false],
    ["not(true)", false],
    ["eq(@type, 'nvme')", true],
    ["eq(@type, nvme)", true],
    ["EQ(@TYPE, 'NVMe')", true],
    ['eq(@vendor, "samsung")', true],
    ["ne(@type, sata)", true],
    ["in(@type, sata, nvme)", true],
    ["in(@type, sata, virtio)", false],
    ["eq(@size, 1TiB)", true],
    ["eq(@size, '1TiB')", true],
    ["gt(@size, 1TB)", true],
    ["ge(@size, 1024GiB)", true],
    ["lt(@size, 1TiB)", false],
    ["le(@size, '1TiB')", true],
    ["re('970 evo', @model)", true],
    ["re('^ssd', @model)", false],
    ["eq(@host, n1)", true],
    ["eq(@devnode, '/dev/disk/by-id/nvme-A')", true],
    ["eq(@devnode, '/dev/nvme0n1')", true],
    ["in(@devnode, '/dev/sda', '/dev/nvme0n1')", true],
    ["re('^/dev/nvme', @devnode)", true],
    ["ne(@devnode, '/dev/nvme0n1')", false],
    ["not(eq(@devnode, '/dev/nvme0n1'))", false],
    ["not(eq(@devnode, '/dev/disk/by-id/nvme-A'))", false],
    ["and(eq(@type,'nvme'),or(eq(@host,'n2'),ge(@size,1GiB)))", true],
    ["eq('it''s', \"it's\")", true],
    ["@size", true],
    ["''", false],
  ])("%s: %s", (text, expected) => {
    expect(holds(text)).toBe(expected);
  });

  it("looks no further than it must", () => {
    expect(holds("and(false, gt(@model, 5))")).toBe(false);
    expect(() => holds("and(true, gt(@model, 5))")).toThrow("cannot compare number with non-numeric");
  });

  it.each<[string, string]>([
    ["", "expected an expression, but the input ends (column 1)"],
    ["and(", "expected an expression, but the input ends (column 5)"],
    ["and(true", '"," or ")" is missing (column 9)'],
    ["true false", 'unexpected "false" after the end of the expression (column 6)'],
    ["eq(@type)", "eq() expects 2 arguments, got 1 (column 1)"],
    ["not()", "not() expects 1 argument, got 0"],
    ["in(@type)", "in() expects at least 2 arguments, got 1"],
    ["xor(true, false)", "unknown function xor"],
    ["eq(@colour, red)", "unknown variable @colour"],
    ["eq(@type, 'nvme", "unterminated string literal (column 11)"],
    ['eq(@type, "a\\q")', "invalid escape sequence"],
    ["eq(@size, 5XB)", '"5XB" is not a number or a size'],
    ["eq(@size; 5)", "unexpected character ';'"],
    ["re('(', @model)", "invalid regex pattern"],
    [`re('${"a".repeat(1001)}', @model)`, "exceeds maximum length of 1000"],
    [`${"not(".repeat(70)}true${")".repeat(70)}`, "nested too deeply"],
    ["x".repeat(10_241), "longer than 10240 characters"],
  ])("%j is refused", (text, message) => {
    expect(() => parseMatch(text)).toThrow(message);
  });

  it("whose pattern would run for ever is stopped", () => {
    const model = `${"a".repeat(60)}!`;
    expect(() => holds("re('^(a+)+$', @model)", { ...disk, model })).toThrow("timed out");
    // Of a pattern that is made of what the disk says, only now is it known that it is none.
    expect(() => holds("re(@model, @host)", { ...disk, model: "(" })).toThrow("invalid regex pattern");
  });
});
