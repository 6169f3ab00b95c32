import type { Command } from "commander";
import { expect, test } from "vitest";
import { pathOf } from "#cli/command.ts";
import { buildProgram } from "#cli/program.ts";
import { runServer } from "../api/running-server.ts";
import { microceph, TestIo } from "./run-in-process.ts";

const program = await buildProgram(new TestIo());
const below = (group: Command): Command[] => group.commands.flatMap((one) => [one, ...below(one)]);
const listed = below(program);

async function outcome(line: string) {
  await using api = await runServer();
  const { code, stderr } = await microceph(api.stateDir, line);
  return { code, error: /\[(\w+)\]/.exec(stderr)?.[1], calls: api.operations.calls };
}

test.each([
  ["disk remove 3 --bypass-safety-checks", "disk remove 3 --force --yes-i-really-mean-it"],
  ["disk remove 3 --confirm-failure-domain-downgrade", "disk remove 3 --yes"],
  ["cluster maintenance exit n2 --ignore-check", "cluster maintenance exit n2 --force"],
  ["cluster bootstrap-ceph --force", "cluster bootstrap-ceph"],
  ["client config reset rbd_cache --yes-i-really-mean-it", "client config reset rbd_cache --yes"],
  ["replication disable rbd images --force", "replication disable rbd images --yes-i-really-mean-it"],
])("MicroCeph's `%s` sends the same requests as `%s`", async (theirs, ours) => {
  const { calls } = await outcome(theirs);
  expect(calls).not.toEqual([]);
  expect((await outcome(ours)).calls).toEqual(calls);
});

test.each([
  "user passwd alice",
  "account reset alice",
  "s3 user create alice",
  "backup plan usb",
  "cluster token revoke n4",
  "cluster zone unset n1",
  "name disable",
  "mesh explain rgw",
  "s3 user remove alice --purge-data",
  "s3 bucket remove photos --purge-data",
  "disk replace 3 /dev/sdc --bypass-safety-checks",
  "disk replace 3 /dev/sdc --confirm-no-redundancy",
  "cluster move-in osd.1 --bypass-safety-checks",
  "cluster remove n2 --confirm-failure-domain-downgrade",
  "cluster leave --confirm-failure-domain-downgrade",
  "cluster failure-domain set osd --confirm-failure-domain-downgrade",
  "cluster upgrade run --yes",
])("the deleted spelling `%s` is a usage error, and sends no request", async (line) => {
  expect(await outcome(line)).toEqual({ code: 2, error: "USAGE", calls: [] });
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
