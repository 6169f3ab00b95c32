import { Command } from "commander";
import { expect, test } from "vitest";
import { examples, firstSteps } from "#cli/help-footer.ts";
import { groupForHelp } from "#cli/help-order.ts";
import { buildProgram } from "#cli/program.ts";
import { microceph, TestIo } from "./run-in-process.ts";

const help = async (line: string): Promise<string> => (await microceph("/nonexistent", line)).stdout;

test("groups the commands by task", async () => {
  expect(await help("help --all")).toMatch(
    /\nSet up the cluster:\n {2}init .*\nProvide storage:\n.* {2}pool /s,
  );
});

test.each(["--help", "help"])("`%s` lists a dozen commands, and says how to see the others", async (line) => {
  const text = await help(line);
  expect(text.match(/^ {2}(?!microceph)[a-z]+ /gm)).toHaveLength(12);
  expect(text).toContain("microceph help --all");
});

test("suggests a command that the short help does not list", async () => {
  expect((await microceph("/nonexistent", "replicaton")).stderr).toContain("Did you mean replication?");
});

test("does not list MicroCeph's name for a flag", async () => {
  expect(await help("disk remove --help")).not.toContain("--bypass-safety-checks");
});

test("lists a command that belongs to no section, after the others", () => {
  const program = new Command("microceph");
  for (const name of ["novel", "disk"]) program.command(name);
  groupForHelp(program);
  expect(program.helpInformation()).toMatch(/Set up the cluster:\n {2}disk\s+Other commands:\n {2}novel/);
});

test("lists the global options only on the top-level page", async () => {
  expect(await help("--help")).toContain("--state-dir");
  expect(await help("pool create --help")).not.toContain("--state-dir");
});

test("shows a command's own examples", async () => {
  expect(await help("pool create --help")).toContain("\nExamples:\n  microceph pool create images\n\n");
});

test.each([...firstSteps, ...examples])("the example `%s` is a valid command line", async (example) => {
  const program = await buildProgram(new TestIo());
  let ran = false;
  const replaceActions = (command: Command): void => {
    for (const child of command.commands) replaceActions(child);
    if (command.commands.length > 0) return;
    command.action(() => {
      ran = true;
    });
  };
  replaceActions(program);
  await program.parseAsync(example.split(" "), { from: "user" });
  expect(ran).toBe(true);
});
