import { expect, it } from "vitest";
import type { CephHealth, StatusReport } from "../../../../src/features/status/contract.ts";
import { refusalSentence, spreadOf, verdictOf } from "../../../../src/features/ui/sentences.ts";
import { healthyStatus } from "../../api/stub-operations.ts";

const well = { ...healthyStatus(), conditions: [] };
const ceph = (change: Partial<CephHealth>): Partial<StatusReport> => ({
  health: well.health && { ...well.health, ...change },
});

it("names a refused field without the API's words", () => {
  expect(refusalSentence("body clients.0: it takes addresses")).toBe(
    "The field clients: it takes addresses.",
  );
});

it.each<[string, string, Partial<StatusReport>]>([
  ["ok", "The cluster is healthy: 3 nodes", {}],
  ["warning", "Ceph has not answered", { health: null }],
  ["warning", "The cluster has no disks", ceph({ osds: { total: 0, up: 0, in: 0 } })],
  ["warning", "Some disks are offline", ceph({ osds: { total: 4, up: 3, in: 3 } })],
  ["warning", "Ceph says HEALTH_WARN", ceph({ status: "HEALTH_WARN" })],
  [
    "warning",
    "n1 does not answer",
    { members: well.members.map((one) => ({ ...one, presence: "suspect" })) },
  ],
  ["warning", "A fault.", { conditions: [{ code: "ANY", severity: "warning", text: "a fault" }] }],
  ["error", "Too few nodes", { lease: { ...well.lease, quorum: "lost" } }],
  [
    "error",
    "An OSD is full",
    ceph({ status: "HEALTH_ERR", checks: [{ code: "OSD_FULL", severity: "HEALTH_ERR", summary: "" }] }),
  ],
])("says %s: %s", (tone, words, change) => {
  expect(verdictOf({ ...well, ...change })).toMatchObject({ tone, sentence: expect.stringContaining(words) });
});

it.each([
  [3, "host", "3 copies, each on another node."],
  [2, "osd", "2 copies, each on another disk."],
  [1, "host", "One copy only: if a disk fails, data is lost."],
])("tells how %i copies spread over %s", (size, failure_domain, words) => {
  expect(spreadOf({ erasure: false, size, failure_domain })).toBe(words);
});

it("blames a quota only if no OSD is full, and prefers the condition that names the OSD", () => {
  const poolFull = { code: "POOL_FULL", severity: "HEALTH_WARN", summary: "" };
  const osdFull = { code: "OSD_FULL", severity: "HEALTH_ERR", summary: "" };
  const full = { ...well, ...ceph({ status: "HEALTH_ERR", checks: [osdFull, poolFull] }) };
  expect(verdictOf(full).more).toEqual([]);
  const conditions = [{ code: "OSD_FULL", severity: "error", text: "osd.1 on n2 is full" }] as const;
  expect(verdictOf({ ...full, conditions })).toEqual({
    tone: "error",
    sentence: "osd.1 on n2 is full.",
    more: [],
  });
  expect(verdictOf({ ...well, ...ceph({ status: "HEALTH_WARN", checks: [poolFull] }) }).sentence).toContain(
    "quota",
  );
});
