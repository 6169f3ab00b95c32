import { expect, it } from "vitest";
import { installedPrograms } from "#features/cluster/restarts/installed-programs.ts";
import { undoTarget } from "#features/lifecycle/rollouts/undo.ts";

function member(build: string, fields: object | null = {}): Parameters<typeof undoTarget>[0][number] {
  const programs = fields && installedPrograms.parse({ ceph: "", etcd: "", product: "", ...fields });
  return { name: "n1", problem: "", build, programs };
}
const updated = member("2", { previous_build: "1" });

it("undoes an update that has reached only some members", () => {
  expect(undoTarget([member("1"), updated])).toEqual({ build: "1" });
});

it.each([
  ["no update is unfinished", [member("2")]],
  ["does not answer", [updated, member("2", null)]],
  ["has no copy of 1", [updated, member("2")]],
  ["opened the data of mon.n1", [updated, member("2", { previous_build: "1", kept_units: ["mon.n1"] })]],
])("refuses to undo an update: %s", (reason, members) => {
  expect(undoTarget(members)).toMatchObject({ refusal: expect.stringContaining(reason) });
});
