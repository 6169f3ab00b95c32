import { expect, it } from "vitest";
import type { CephHealth } from "#api/contract/health.ts";
import { spreadOf, verdictOf } from "#features/admin/page-server/sentences.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { healthyStatus } from "../../../api/stub-operations.ts";
import { check, condition, factsAfter, monitorsSilent } from "../../monitoring/incidents/scenario.ts";

const well = { ...healthyStatus(), conditions: [] };
const ceph = (change: Partial<CephHealth>): Partial<StatusReport> => ({
  health: well.health && { ...well.health, ...change },
});

it.each<[string, string, Partial<StatusReport>]>([
  ["ok", "The cluster is healthy: 3 nodes", {}],
  ["warning", "Ceph has not answered", { health: null }],
  ["warning", "Some disks are offline", ceph({ osds: { total: 4, up: 3, in: 3 } })],
  ["warning", "Ceph reports HEALTH_WARN", ceph({ status: "HEALTH_WARN" })],
  [
    "warning",
    "n1 does not answer",
    { members: well.members.map((one) => ({ ...one, presence: "suspect" })) },
  ],
])("says %s: %s", (tone, words, change) => {
  expect(verdictOf({ ...well, ...change })).toMatchObject({ tone, sentence: expect.stringContaining(words) });
});

it.each([
  [3, "host", "3 copies, each on a different node."],
  [2, "osd", "2 copies, each on a different disk."],
  [1, "host", "One copy only: if a disk fails, data is lost."],
])("tells how %i copies spread over %s", (size, failure_domain, words) => {
  expect(spreadOf({ erasure: false, size, failure_domain })).toBe(words);
});

it("makes the most severe incident the headline", () => {
  const incidents = deriveIncidents(
    factsAfter(check("OSDMAP_FLAGS", "noout flag(s) set"), check("OSD_FULL!")),
  );
  expect(verdictOf({ ...well, incidents })).toMatchObject({
    tone: "error",
    sentence: expect.stringContaining("An OSD is full"),
    incidents,
  });
});

it("does not present a disk that is being added as a failure, and does not hide a real failure meanwhile", () => {
  const adding = { ...well, ...ceph({ osds: { total: 4, up: 3, in: 4 } }) };
  expect(verdictOf(adding, ["n2"])).toMatchObject({ tone: "info", sentence: "A disk is being added in n2." });
  const incidents = deriveIncidents(factsAfter(check("OSD_FULL!")));
  expect(verdictOf({ ...adding, incidents }, ["n2"])).toMatchObject({ tone: "error", label: "Problem" });
});

it("calls the health unknown while an answer of Ceph is only late, and a problem once the silence lasts", () => {
  const late = deriveIncidents(factsAfter(monitorsSilent));
  const verdict = verdictOf({ ...well, incidents: late });
  expect(verdict).toMatchObject({ tone: "info", sentence: expect.stringContaining("Health is unknown") });
  expect(verdict.incidents).toBeUndefined();

  const lasting = deriveIncidents(factsAfter(monitorsSilent, condition("MONITORS_SILENT", "no response")));
  expect(verdictOf({ ...well, incidents: lasting })).toMatchObject({ tone: "error", incidents: lasting });
  const members = well.members.map((one) => ({ ...one, presence: "suspect" as const }));
  expect(verdictOf({ ...well, members, incidents: late })).toMatchObject({ tone: "error" });
  const full = deriveIncidents(factsAfter(monitorsSilent, check("OSD_FULL!")));
  expect(verdictOf({ ...well, incidents: full }).incidents).toMatchObject([
    { code: "OSD_FULL", data: { state: "unknown" } },
  ]);
});
