import { afterEach, expect, it, vi } from "vitest";
import { policyDelayMs, shortDelaysVariable } from "#process/policy-delays.ts";
import { delaysEnvironment } from "#scripts/lab/node-daemon.ts";

afterEach(() => void vi.unstubAllEnvs());

it.each<[string, NodeJS.ProcessEnv, number]>([
  ["a lab that is started by hand", {}, 30_000],
  ["the lab of a test", { MICROCEPH_LAB_DELAYS: "short" }, 10_000],
  [
    "a test with its own Ceph settings",
    { MICROCEPH_LAB_DELAYS: "short", MICROCEPH_LAB_CEPH_CONFIG: "/dev/null" },
    30_000,
  ],
])("chooses the delay for a daemon in %s", (_, lab, expectedMs) => {
  vi.stubEnv(shortDelaysVariable, delaysEnvironment(lab)[shortDelaysVariable]);
  expect(policyDelayMs("alertResolution")).toBe(expectedMs);
});
