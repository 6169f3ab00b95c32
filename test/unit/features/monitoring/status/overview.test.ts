import { expect, it } from "vitest";
import { plain } from "#cli/render/paint.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { deploymentSummary, healthSummary } from "#features/monitoring/status/deployment-summary.ts";
import { statusOverview } from "#features/monitoring/status/overview.ts";
import { healthyStatus } from "../../../api/stub-operations.ts";
import {
  type Change,
  check,
  condition,
  factsAfter,
  hostDead,
  monitorsSilent,
  ref,
} from "../incidents/scenario.ts";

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

it.each([
  ["HOST_REINSTALLED", "former installation", "new installation"],
  ["DISKS_MOVED", "known to Ceph as n2", "known to Ceph as n2-2"],
])("distinguishes two members with one name during %s", (code, former, successor) => {
  const facts = factsAfter(hostDead(2), condition(code, "found", { subject: { member: ref("n2") } }));
  const members = facts.mesh.members.flatMap((one) =>
    one.name === "n2"
      ? [one, { ...one, id: "new", handle: "n2-2", presence: "alive" as const, services: [] }]
      : one,
  );
  const disks = [{ osd: 2, path: "/dev/sdb", location: "n2" }];
  const report = { ...healthyStatus(), members, disks, incidents: deriveIncidents(facts) };
  expect(statusOverview(report, plain)).toMatch(
    new RegExp(`n2 \\(${former}\\) .* 1\n *n2 \\(${successor}\\) .* 0\n`),
  );
  expect(deploymentSummary(report).match(/Disks: \d\n {2}Note: .*/g)).toEqual([
    `Disks: 1\n  Note: ${former}`,
    `Disks: 0\n  Note: ${successor}`,
  ]);
});

it("says that a cluster is host-local", () => {
  const healthy = healthyStatus();
  const members = healthy.members
    .slice(0, 1)
    .map((one) => ({ ...one, addresses: ["127.0.0.1", "10.0.0.1"] }));
  expect(statusOverview({ ...healthy, members }, plain)).toMatch(/Network +host-local.*--move/s);
  expect(healthSummary({ ...healthy, members })).toContain("Network: host-local");
  expect(statusOverview(healthy, plain) + healthSummary(healthy)).not.toContain("host-local");
});
