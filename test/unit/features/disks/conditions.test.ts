import { expect, it } from "vitest";
import { osdConditions } from "../../../../src/features/disks/conditions.ts";
import type { NodeContext } from "../../../../src/node/node-context.ts";

function conditionsOf(state: string): string[] {
  const nodes = {
    n1: { name: "n1", updatedAt: "", osds: [{ osd: 1, uuid: "uuid", path: "/dev/sdb", state }] },
  };
  const cluster = {
    self: "n1",
    document: { view: () => ({ nodes, labels: {}, removals: { uuid: { osd: 1, mode: "drain" } } }) },
    presence: { stateOf: () => "alive" },
    cephView: { osds: new Map([[1, { up: state === "running", in: true }]]) },
  };
  return osdConditions({ cluster } as unknown as NodeContext).map(({ code }) => code);
}

it("reports an OSD that is being removed as draining, and as down only if it has stopped", () => {
  expect(conditionsOf("running")).toEqual(["OSD_DRAINING"]);
  expect(conditionsOf("waiting")).toEqual(["OSD_DOWN"]);
});
