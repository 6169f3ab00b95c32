import { describe, expect, test } from "vitest";
import { buildProgram } from "#cli/program.ts";
import { TestIo } from "./run-in-process.ts";

const names = async (...args: string[]): Promise<string[]> =>
  (await buildProgram(new TestIo(), args)).commands.map((command) => command.name());
const all = await names();

describe("of all commands", () => {
  test.each(all)("%s is found by its own name", async (name) => {
    expect(await names(name)).toEqual([name]);
  });

  test.each([
    ["status", ["status"]],
    ["enable rgw", ["enable"]],
    ["--state-dir disk status", ["status"]],
    ["--format json -d status disk", ["status"]],
    ["-v cluster list --format disk", ["cluster"]],
  ])("`%s` describes only its group's", async (line, described) => {
    expect(await names(...line.split(" "))).toEqual(described);
  });

  test.each([
    ["--help", "help of all"],
    ["help status", "help of one"],
    ["statsu", "a mistyped command, for its suggestion"],
    ["--state-dir status", "an option's value"],
    ["--format=json status", "an option that holds its value"],
    ["--target n1 status", "an option that only commands have"],
    ["-- status", "the end of options"],
  ])("`%s` describes all (%s)", async (line) => {
    expect(await names(...line.split(" "))).toEqual(all);
  });
});

test("of a group only the named command is described, and all for a mistyped one", async () => {
  const below = async (word: string) =>
    (await buildProgram(new TestIo(), ["cluster", word])).commands[0]?.commands.map((one) => one.name());
  expect(await below("bootstrap")).toEqual(["bootstrap"]);
  expect(await below("lsit")).toEqual(expect.arrayContaining(["list", "sql"]));
});
