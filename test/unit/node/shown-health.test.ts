import { expect, it } from "vitest";
import type { CephHealth } from "../../../src/api/contract/health.ts";
import { deriveIncidents } from "../../../src/features/monitoring/incidents/derive.ts";
import { warning } from "../../../src/features/monitoring/status/condition.ts";
import { shownHealth } from "../../../src/node/shown-health.ts";
import {
  type Change,
  condition,
  disk,
  factsAfter,
  quorumLost,
  set,
} from "../features/monitoring/incidents/scenario.ts";

it.each([
  ["HEALTH_OK", "LINK_BROKEN", "HEALTH_WARN", ["LINK_BROKEN"]],
  ["HEALTH_OK", "OSD_DOWN", "HEALTH_WARN", ["OSD_DOWN"]],
  ["HEALTH_OK", "SERVICE_NOT_ANSWERING", "HEALTH_WARN", ["SERVICE_NOT_ANSWERING"]],
  ["HEALTH_OK", "REMOVED_NODE", "HEALTH_OK", []],
  ["HEALTH_ERR", "LINK_BROKEN", "HEALTH_ERR", []],
] as const)("Ceph's %s with %s is shown as %s, with the checks %j", (status, code, shown, checks) => {
  const health = shownHealth(
    { status, checks: [] } as unknown as CephHealth,
    [warning(code, ""), warning(code, "")],
    [],
  );
  expect([health?.status, health?.checks.map((check) => check.code)]).toEqual([shown, checks]);
});

const failing = { role: "data", name: "sdb", model: "", serial: "", bytes: 1, signs: ["It fails."] } as const;

it.each<[string, Change, string]>([
  ["a disk that SMART accuses", disk(3, { devices: [failing] }), "HEALTH_WARN"],
  ["a standby manager that exits", set({ exits: [{ node: "n2", kind: "mgr", error: null }] }), "HEALTH_WARN"],
  ["voters that are stalled", quorumLost(60), "HEALTH_WARN"],
  ["a layout without redundancy", condition("TWO_VOTERS", "two voters"), "HEALTH_OK"],
])("Ceph's HEALTH_OK with %s", (_, change, status) => {
  const facts = factsAfter(change);
  expect(shownHealth(facts.health, facts.conditions, deriveIncidents(facts))?.status).toBe(status);
});
