import { readFileSync } from "node:fs";
import type { Command } from "commander";
import { expect, test } from "vitest";
import { listedCommands, pathOf } from "#cli/command.ts";
import { buildProgram } from "#cli/program.ts";
import { runServer } from "../api/running-server.ts";
import { microceph, TestIo } from "./run-in-process.ts";

const program = await buildProgram(new TestIo());
const below = (group: Command): Command[] => listedCommands(group).flatMap((one) => [one, ...below(one)]);
const listed = below(program);

async function outcome(line: string) {
  await using api = await runServer();
  const { code, stderr } = await microceph(api.stateDir, line);
  return { code, error: /\[(\w+)\]/.exec(stderr)?.[1], calls: api.operations.calls };
}

test("every command and flag of the released version still exists", () => {
  const released = readFileSync(new URL("golden/released-commands.txt", import.meta.url), "utf8");
  const missing = released.split("\n").flatMap((line) => {
    let command: Command | undefined = program;
    return line.split(" ").flatMap((word) => {
      if (word.startsWith("-"))
        return command?.options.some(({ long, short }) => [long, short].includes(word)) ? [] : [line];
      if (word !== "") command = command?.commands.find((one) => one.name() === word);
      return command === undefined ? [line] : [];
    });
  });
  expect(missing).toEqual([]);
});

test.each([
  ["disk remove 3 --bypass-safety-checks", "disk remove 3 --force --yes-i-really-mean-it"],
  ["disk remove 3 --confirm-failure-domain-downgrade", "disk remove 3 --yes"],
  [
    "disk replace 3 /dev/sdc --bypass-safety-checks",
    "disk replace 3 /dev/sdc --force --yes-i-really-mean-it",
  ],
  ["disk replace 3 /dev/sdc --confirm-no-redundancy", "disk replace 3 /dev/sdc --yes"],
  ["cluster remove n2 --confirm-failure-domain-downgrade", "cluster remove n2 --yes"],
  [
    "cluster failure-domain set osd --confirm-failure-domain-downgrade",
    "cluster failure-domain set osd --force",
  ],
  ["cluster maintenance exit n2 --ignore-check", "cluster maintenance exit n2 --force"],
  ["cluster upgrade run --yes", "cluster upgrade run --replace-client-keys"],
  ["s3 user remove alice --purge-data", "s3 user remove alice --delete-objects --yes-i-really-mean-it"],
  ["replication disable rbd images --force", "replication disable rbd images --yes-i-really-mean-it"],
  ["s3 user create alice", "s3 user add alice"],
  ["cluster zone unset n1", "cluster zone reset n1"],
])("`%s` sends the same requests as `%s`", async (former, current) => {
  const { calls } = await outcome(former);
  expect(calls).not.toEqual([]);
  expect((await outcome(current)).calls).toEqual(calls);
});

test.each([
  "disk remove 3 --force",
  "disk remove 3 --force --yes",
  "s3 user remove alice --delete-objects",
  "s3 bucket remove photos --delete-objects",
])("`%s` can destroy data, and is refused without --yes-i-really-mean-it", async (line) => {
  expect(await outcome(line)).toEqual({ code: 4, error: "DATA_LOSS_UNCONFIRMED", calls: [] });
});

test("help lists three flags for confirmations", () => {
  const flags = listed.flatMap(({ options }) =>
    options.flatMap(({ long = "", hidden }) => (hidden ? [] : long)),
  );
  expect(new Set(flags.filter((flag) => /yes|force|confirm|bypass|ignore|purge/.test(flag)))).toEqual(
    new Set(["--yes", "--yes-i-really-mean-it", "--force"]),
  );
});

test("no listed command uses a synonym of a standard verb", () => {
  const synonyms = ["delete", "rm", "destroy", "revoke", "unset", "passwd", "new", "make", "info", "update"];
  const subcommands = listed.filter(({ parent }) => parent !== program);
  expect(subcommands.filter((one) => synonyms.includes(one.name())).map(pathOf)).toEqual([]);
});

test("every list can be typed as ls", () => {
  expect(listed.filter((one) => one.name() === "list" && one.alias() !== "ls").map(pathOf)).toEqual([]);
});
