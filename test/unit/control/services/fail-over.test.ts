import { expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { failOver } from "#control/services/fail-over.ts";

it.each([
  ["n1", ["n2"], ["mgr fail n1"]],
  // `ceph mgr fail 2` is for the process of that number (MgrMonitor.cc).
  ["2", ["n2"], ["mgr fail 4711"]],
  ["2", [], []],
])("the active manager of %s, beside %j, is told to hand over by %j", async (name, standbys, expected) => {
  const said: string[] = [];
  const run = async (words: readonly string[]) => {
    if (words[1] !== "dump") said.push(words.join(" "));
    return { active_name: name, active_gid: 4711, standbys: standbys.map((other) => ({ name: other })) };
  };
  await failOver({ run } as unknown as CephCommands, "mgr", name, { deadlineMs: 1_000 });
  expect(said).toEqual(expected);
});
