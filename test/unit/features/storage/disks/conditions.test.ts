import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { osdConditions } from "#features/storage/disks/conditions.ts";
import type { NodeContext } from "#node/node-context.ts";

const uuid = "3f0c2f4e-9a57-4d0b-8f52-6f1f6f0c1a11";

function conditionsOf(state: string, entries: readonly object[] = []): string[] {
  const nodes = {
    n1: { name: "n1", updatedAt: "", osds: [{ osd: 1, uuid, path: "/dev/sdb", state }] },
  };
  const cluster = {
    self: "n1",
    document: { view: () => ({ nodes, labels: {}, removals: { [uuid]: { osd: 1, mode: "drain" } } }) },
    journal: { entries: () => entries },
    presence: { stateOf: () => "alive" },
    cephView: { osds: new Map([[1, { up: state === "running", in: true }]]) },
  };
  return osdConditions({ cluster } as unknown as NodeContext).map(({ code }) => code);
}

it("reports an OSD that is being removed as draining, and as down only if it has stopped", () => {
  expect(conditionsOf("running")).toEqual(["OSD_DRAINING"]);
  expect(conditionsOf("waiting")).toEqual(["OSD_DOWN"]);
});

it("reports a paused drain as paused until it resumes", () => {
  const body = { osd: 1, uuid, weight: 1 };
  const drain = { kind: kinds.osdDrain, state: "done", body };
  const pause = { kind: kinds.osdRefill, state: "done", body: { ...body, paused: true } };
  expect(conditionsOf("running", [drain, pause])).toEqual(["OSD_DRAIN_PAUSED"]);
  expect(conditionsOf("running", [drain, pause, drain])).toEqual(["OSD_DRAINING"]);
  expect(conditionsOf("running", [drain, { ...pause, state: "abandoned" }])).toEqual(["OSD_DRAINING"]);
});
