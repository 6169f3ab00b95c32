import { expect, it } from "vitest";
import { recoveryText } from "#features/monitoring/status/overview.ts";
import { recoveryOf } from "#node/ceph-health.ts";

it("tells the time that Ceph needs at its present pace, and none while it stands still", () => {
  const moving = recoveryOf({ degraded: 500, misplaced: 100, total: 3000, perSecond: 5 });
  expect(moving.percent).toBe(80);
  expect(recoveryText(moving)).toBe(
    "Ceph must still restore 500 copies and move 100 copies; about 2 min left",
  );
  const stuck = recoveryOf({ degraded: 1, misplaced: 0, total: 3, perSecond: 0 });
  expect(recoveryText(stuck)).toBe("Ceph must still restore 1 copy; no data is moving right now");
});
