import { expect, it } from "vitest";
import { deriveIncidents } from "../../../../src/features/incidents/derive.ts";
import { healthWithIncidents } from "../../../../src/features/incidents/incident-health.ts";
import { type Change, condition, disk, factsAfter, quorumLost, set } from "./scenario.ts";

const failing = { role: "data", name: "sdb", model: "", serial: "", bytes: 1, signs: ["It fails."] } as const;

it.each<[string, Change, string]>([
  ["a disk that SMART accuses", disk(3, { devices: [failing] }), "HEALTH_WARN"],
  ["a standby manager that exits", set({ exits: [{ node: "n2", kind: "mgr", error: null }] }), "HEALTH_WARN"],
  ["voters that are stalled", quorumLost(60), "HEALTH_WARN"],
  ["a layout without redundancy", condition("TWO_VOTERS", "two voters"), "HEALTH_OK"],
])("Ceph's HEALTH_OK with %s", (_, change, status) => {
  const facts = factsAfter(change);
  expect(healthWithIncidents(facts.health, deriveIncidents(facts))?.status).toBe(status);
});
