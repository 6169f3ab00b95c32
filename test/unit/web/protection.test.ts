import { expect, it } from "vitest";
import { evaluateNow } from "#ceph/placement/evaluate.ts";
import { survivalOf } from "#features/storage/capacity/survival.ts";
import { osdId } from "#ids/ids.ts";
import { snapshotOf } from "#test/support/placement.ts";
import { survivalWords } from "#web/model/protection.ts";

const three = ["n1", "n2", "n3"];

it.each([
  ["nothing has failed", 3, 0, "1 node can fail", "safe and available"],
  ["two copies and two monitors are left", 3, 1, "No margin", "but no data is lost"],
  ["too few copies are left to serve the data", 3, 2, "No margin", "already unavailable"],
  ["a pool has one copy", 1, 0, "No margin", "the data is lost"],
])("describes the protection when %s", async (_, size, failed, headline, words) => {
  const snapshot = await snapshotOf({
    hosts: { n1: [10], n2: [10], n3: [10] },
    pools: [{ name: "data", size, minSize: Math.min(size, 2) }],
  });
  const { pools } = evaluateNow(snapshot, [1, 2].slice(0, failed).map(osdId));
  const survival = survivalOf(pools, { total: 3, inQuorum: three.slice(failed) }, (name) => name);
  expect(survivalWords(survival)).toEqual([headline, expect.stringContaining(words)]);
});

it("promises no access during an incident, or if a gateway cannot move", () => {
  const survival = { hosts: 1, disks: 1, text: "", reasons: [] };
  expect(survivalWords(survival, true)[1]).toBe("No data would be lost.");
  expect(survivalWords({ ...survival, hosts: 0, risksData: false }, true)[1]).not.toContain("available");
  const singleHostServices = [{ service: "SMB gateway", host: "n2" }];
  expect(survivalWords({ ...survival, singleHostServices })[1]).toBe(
    "No data would be lost, but the SMB gateway stops if n2 fails.",
  );
});

it("reports no unavailable data in a new cluster that has too few disks to store any", () => {
  const survival = { hosts: 0, disks: 0, isBlocked: true, text: "", reasons: [] };
  expect(survivalWords(survival, true, false)).toEqual(["Not ready", "The cluster cannot store data yet."]);
});
