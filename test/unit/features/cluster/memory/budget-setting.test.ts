import { expect, it } from "vitest";
import { mib } from "#ceph/plan/memory-budget.ts";
import { checkBudget, configuredBudget, effectiveBudget } from "#features/cluster/memory/budget-setting.ts";

it("ignores a stored budget that is not a size, or that belongs to another member", () => {
  const settings = { "memory-budget.n1": "1024", "memory-budget.n2": "6G", "memory-budget.n3": "0" };
  expect(["n1", "n2", "n3", "n4"].map((handle) => configuredBudget(settings, handle))).toEqual([
    1024,
    null,
    null,
    null,
  ]);
});

it("falls back to the default budget on a host that has shrunk below its configured one", () => {
  expect(effectiveBudget(8192 * mib, 8000 * mib)).toBe(8000 * mib);
  expect(effectiveBudget(4096 * mib, 8000 * mib)).toBe(3686 * mib);
});

it("refuses an impossible budget, and names the nearest one that it accepts", () => {
  const host = { totalBytes: 7800.5 * mib, minimumBytes: 3622.4 * mib };
  for (const [requested, nearest] of [
    [8192, 7800],
    [1024, 3623],
  ] as const) {
    expect(() => checkBudget("n1", requested * mib, host)).toThrow(
      expect.objectContaining({
        code: "SETTING_REFUSED",
        remedy: expect.stringContaining(`set ${nearest}M --target n1`),
      }),
    );
    expect(() => checkBudget("n1", nearest * mib, host)).not.toThrow();
  }
});
