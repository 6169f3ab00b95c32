import { expect, it } from "vitest";
import { plain } from "../../../../../src/cli/render/paint.ts";
import { deriveIncidents } from "../../../../../src/features/monitoring/incidents/derive.ts";
import { statusOverview } from "../../../../../src/features/monitoring/status/overview.ts";
import { healthyStatus } from "../../../api/stub-operations.ts";
import { type Change, check, condition, factsAfter, monitorsSilent } from "../incidents/scenario.ts";

function overviewAfter(...changes: Change[]): string {
  const facts = factsAfter(...changes);
  const report = { ...healthyStatus(), health: facts.health, incidents: deriveIncidents(facts) };
  return statusOverview(report, plain);
}

it("calls the health unknown while an answer of Ceph is only late", () => {
  const text = overviewAfter(monitorsSilent);
  expect(text).toMatch(/Health +unknown, because Ceph is slow to respond to n1/);
  expect(text).not.toMatch(/HEALTH_|NO_ANSWER|MONITORS_SILENT/);
});

it.each([
  ["the silence lasts", condition("MONITORS_SILENT", "no response")],
  ["another fault is known", check("OSD_FULL!")],
])("reports the silent monitors as an error if %s", (_, change) => {
  expect(overviewAfter(monitorsSilent, change)).toMatch(/error +Ceph's monitors do not answer n1/);
});
