import { expect, it } from "vitest";
import type { CephHealth } from "../../../src/api/contract/health.ts";
import { warning } from "../../../src/features/status/condition.ts";
import { shownHealth } from "../../../src/node/shown-health.ts";

it.each([
  ["HEALTH_OK", "LINK_BROKEN", "HEALTH_WARN", ["LINK_BROKEN"]],
  ["HEALTH_OK", "OSD_DOWN", "HEALTH_WARN", ["OSD_DOWN"]],
  ["HEALTH_OK", "SERVICE_NOT_ANSWERING", "HEALTH_WARN", ["SERVICE_NOT_ANSWERING"]],
  ["HEALTH_OK", "REMOVED_NODE", "HEALTH_OK", []],
  ["HEALTH_ERR", "LINK_BROKEN", "HEALTH_ERR", []],
] as const)("Ceph's %s with %s is shown as %s, with the checks %j", (status, code, shown, checks) => {
  const health = shownHealth({ status, checks: [] } as unknown as CephHealth, [
    warning(code, ""),
    warning(code, ""),
  ]);
  expect([health?.status, health?.checks.map((check) => check.code)]).toEqual([shown, checks]);
});
