// The real sampler and the real check, on the shares of `simulated_share.py`. SIM_SEED chooses other samples.

import { execFileSync } from "node:child_process";
import { afterEach, expect, it, vi } from "vitest";
import * as adminTask from "#ceph/command/admin-task.ts";
import { backupHolds } from "#features/storage/share-volumes/change-holds.ts";
import { checkForMassChange } from "#features/storage/snapshots/mass-changes/change-check.ts";
import { massChangeConditions } from "#features/storage/snapshots/mass-changes/conditions.ts";
import { pythonDirectory } from "#python/task.ts";
import { cluster, signal } from "#test/support/snapshot-cluster.ts";

const checkMs = 4 * 3_600_000;
const seed = process.env.SIM_SEED ?? "1";

afterEach(() => vi.restoreAllMocks());

/** `alerts` has the last text of each incident that was ever raised. */
async function simulate(scenario: string) {
  const { state, member } = cluster();
  const start = state.now;
  const program = [`${import.meta.dirname}/simulated_share.py`, scenario, seed, `${start / 1000}`];
  const results = execFileSync("/usr/bin/python3", ["-B", ...program], {
    env: { ...process.env, PYTHONPATH: pythonDirectory },
    encoding: "utf8",
    maxBuffer: 2 ** 26,
  });
  const alerts = new Map<string | undefined, string>();
  for (const result of results.trim().split("\n")) {
    vi.spyOn(adminTask, "runAsAdmin").mockResolvedValue(JSON.parse(result));
    await checkForMassChange(member, "photos", signal);
    for (const { incidentId, text } of massChangeConditions(state.services)) alerts.set(incidentId, text);
    state.now += checkMs;
  }
  const heldAfter = backupHolds(state.services).map(({ before }) => (Date.parse(before) - start) / checkMs);
  return { alerts: [...alerts.values()], heldAfter };
}

it("raises no alert in a month of ordinary work", async () => {
  expect((await simulate("ordinary work")).alerts).toEqual([]);
}, 120_000);

it.each([
  ["photos", /about 1[12]\d files \(\d{3}\.\d+ MiB\) in the folder "Photos" were/, 0],
  ["films", /about \d\d files \(\d\d\.\d+ GiB\) in the folder "Mixed" were/, 0],
  ["deleted folder", /about 1\d\d files \(.*\) in the folder "Documents\/Taxes" were/, 0],
  ["one folder, slowly", /in the folder "Photos\/2020" were/, 0],
  ["folder after folder", /about \d+ files/, 1],
])(
  "sends one alert for the scenario %j, and holds the copies from before it",
  async (scenario, text, lastGoodCheck) => {
    const { alerts, heldAfter } = await simulate(scenario);
    expect(alerts).toEqual([expect.stringMatching(text)]);
    expect(heldAfter[0]).toBeLessThanOrEqual(lastGoodCheck);
  },
  60_000,
);
