import { expect, it } from "vitest";
import type { CephHealth } from "#api/contract/health.ts";
import { probeConditions } from "#features/cluster/services/probes.ts";
import { linkConditions } from "#features/lifecycle/members/link-conditions.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { conflictConditions } from "#node/conflicts.ts";
import { shownHealth } from "#node/shown-health.ts";
import {
  type Change,
  condition,
  disk,
  factsAfter,
  quorumLost,
  ref,
  set,
} from "../features/monitoring/incidents/scenario.ts";

const linkBroken = linkConditions([
  { id: "1", name: "n1", presence: "alive", unreached: ["2", "3"] },
  { id: "2", name: "n2", presence: "alive", unreached: ["3"] },
  { id: "3", name: "n3", presence: "alive", unreached: [] },
]);
const notAnswering = probeConditions([], [{ id: "1", name: "n1", presence: "alive" }], {
  1: { notAnswering: [{ service: "rgw", problem: "hangs", lastError: null }] },
});

it.each([
  ["HEALTH_OK", "HEALTH_WARN", ["LINK_BROKEN"], linkBroken],
  ["HEALTH_OK", "HEALTH_WARN", ["SERVICE_NOT_ANSWERING"], notAnswering],
  ["HEALTH_OK", "HEALTH_OK", [], conflictConditions([{ kind: "removed-node", detail: "" }])],
  ["HEALTH_ERR", "HEALTH_ERR", [], linkBroken],
] as const)("Ceph's %s is shown as %s, with the checks %j", (status, shown, checks, conditions) => {
  const health = shownHealth({ status, checks: [] } as unknown as CephHealth, conditions, []);
  expect([health?.status, health?.checks.map((check) => check.code)]).toEqual([shown, checks]);
});

const failing = { role: "data", name: "sdb", model: "", serial: "", bytes: 1, signs: ["It fails."] } as const;

it.each<[string, Change, string]>([
  ["a disk that SMART accuses", disk(3, { devices: [failing] }), "HEALTH_WARN"],
  [
    "a standby manager that exits",
    set({ exits: [{ member: ref("n2"), kind: "mgr", error: null }] }),
    "HEALTH_WARN",
  ],
  ["voters that are stalled", quorumLost(60), "HEALTH_WARN"],
  ["a layout without redundancy", condition("TWO_VOTERS", "two voters"), "HEALTH_OK"],
])("Ceph's HEALTH_OK with %s", (_, change, status) => {
  const facts = factsAfter(change);
  expect(shownHealth(facts.health, facts.conditions, deriveIncidents(facts))?.status).toBe(status);
});
