import { afterEach, beforeEach, expect, it } from "vitest";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { prepareNfs } from "#features/access/nfs/ganesha.ts";
import { MissingExports, missingExports } from "#features/access/nfs/missing-exports.ts";
import { handle } from "#ids/ids.ts";
import { type FakeNode, fakeNode, nothing } from "../../../ceph/daemons/fake-node.ts";
import { deleted, deletedIn15, exited, failed, reloaded, started, writeLog } from "./log-lines.ts";

const self = handle("n1");
let fake: FakeNode;

beforeEach(async () => {
  fake = await fakeNode(async () => nothing);
  const exports = ["/home", "/home2"].map((pseudo, index) => ({
    ...{
      id: index + 1,
      pseudo,
      fs: "home",
      path: "/a",
      readOnly: false,
      squash: "none" as const,
      clients: [],
    },
  }));
  const told = { settings: { cluster: "share", port: 2049, bind: null, minVersion: 1 }, rank: 0, exports };
  await prepareNfs(fake.deps, {
    handle: self,
    key: makeCephKey((size) => new Uint8Array(size), 0),
    stored: told,
  });
});
afterEach(() => fake.remove());

it("a gateway without a log lacks nothing", async () => {
  expect(await missingExports(fake.deps, self)).toEqual([]);
});

it.each([
  ["what it could not mount at its start", [started, failed("/home2")], ["/home2"]],
  ["the same behind a long log", ["x".repeat(2 ** 20), reloaded, failed("/home")], ["/home"]],
  ["nothing of an earlier run", [started, failed("/home"), started], []],
  ["nothing that it has read again since", [started, failed("/home"), reloaded], []],
  ["what was omitted from its start", [started, deleted("/home"), exited, started], ["/home"]],
  ["the same with ganesha 15", [started, deletedIn15("/home"), exited, started], ["/home"]],
  [
    "what was omitted because it kept failing",
    [...Array.from({ length: 7 }, () => [started, failed("/home"), exited]).flat(), started],
    ["/home"],
  ],
  ["no omitted export that it has read since", [started, deleted("/home"), exited, started, reloaded], []],
  ...[
    "export_commit_common :CONFIG :CRIT :Pseudo path (/home2) is a duplicate",
    "export_commit_common :CONFIG :CRIT :Path for export update 2 /a doesn't match /b",
    "make_pseudofs_node :EXPORT :CRIT :BUILDING PSEUDOFS: Export_Id 2 Path /a Pseudo Path /home2 LOOKUP a failed",
  ].map((line): [string, string[], string[]] => [
    `what a reload has rejected: ${line}`,
    [reloaded, line],
    ["/home2"],
  ]),
  ["nothing that is no longer exported", [started, failed("/gone")], []],
])("a gateway lacks %s", async (_, lines, missing) => {
  await writeLog(fake, lines);
  expect(await missingExports(fake.deps, self)).toEqual(missing);
});

it("keeps a missing export through a retry, and drops it once the log no longer lists it", () => {
  const list = new MissingExports();
  expect(list.note(["/a", "/b"], 0)).toEqual(["/a", "/b"]);
  expect(list.note([], 10_000)).toEqual(["/a", "/b"]);
  expect(list.note(["/a"], 10_400)).toEqual(["/a", "/b"]);
  expect(list.note(["/a"], 20_000)).toEqual(["/a"]);
});
