import { expect, it } from "vitest";
import { type HealthFacts, obstacleToHealth } from "#scripts/demo/health.ts";
import { closingText } from "#scripts/demo/result.ts";

const asOf = "2026-03-01T12:00:00.000Z";
const health = {
  status: "HEALTH_OK" as const,
  checks: [],
  asOf,
  monitors: { total: 3, inQuorum: 3 },
  osds: { total: 3, up: 3, in: 3 },
  pools: 3,
  usage: { totalBytes: 3, usedBytes: 1, availableBytes: 2 },
};
const surviving = (hosts: number) => ({
  asOf,
  space: null,
  survives: { hosts, disks: 1, text: "", reasons: [] },
});
const alive = (name: string) => ({ name, presence: "alive" });
const healthy: HealthFacts = {
  health,
  headroom: surviving(1),
  members: ["n1", "n2", "n3"].map(alive),
  incidents: [],
};

it.each<[Partial<HealthFacts>, string | null]>([
  [{}, null],
  [{ members: [alive("n1")], headroom: surviving(0) }, null],
  [{ headroom: surviving(0) }, "the cluster would not survive the loss of a host yet"],
  [{ members: [{ name: "n2", presence: "failed" }] }, "n2 is failed"],
  [{ health: { ...health, asOf: "2026-03-01T11:59:59.000Z" } }, "Ceph has not reported its health yet"],
  [{ health: { ...health, status: "HEALTH_WARN" } }, "HEALTH_WARN"],
  [{ health: { ...health, osds: { total: 3, up: 2, in: 2 } } }, "Ceph is recovering"],
])("the demo calls a cluster healthy only without an obstacle: %#", (changes, obstacle) => {
  expect(obstacleToHealth({ ...healthy, ...changes }, Date.parse(asOf))).toBe(obstacle);
});

it("ends with a link to localhost, and with commands for the demo's own lab", () => {
  const link = "https://10.77.5.100:7445/#login=code";
  const text = closingText({ lab: "demo-1", node: "n1", link, spare: null, total: "40.0 s" }, 40_000);
  expect(text).toContain("  https://localhost:40000/#login=code\n");
  expect(text).toContain("npm run -s lab -- down --name demo-1");
  expect(text).not.toContain("cut");
});
