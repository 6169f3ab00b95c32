import { expect, it } from "vitest";
import { warning } from "../../../../src/features/status/condition.ts";
import type { CephHealth } from "../../../../src/features/status/contract.ts";
import { shownHealth } from "../../../../src/features/status/shown-health.ts";

it.each([
  ["HEALTH_OK", "LINK_BROKEN", "HEALTH_WARN"],
  ["HEALTH_OK", "OSD_DOWN", "HEALTH_WARN"],
  ["HEALTH_OK", "REMOVED_NODE", "HEALTH_OK"],
  ["HEALTH_ERR", "LINK_BROKEN", "HEALTH_ERR"],
] as const)("Ceph's %s with %s is shown as %s", (status, code, shown) => {
  expect(shownHealth({ status } as CephHealth, [warning(code, "")])?.status).toBe(shown);
});
