// Generated lives on the product's own handlers, jobs and planners, with a simulated Ceph and the real `crushtool`.
// LIFE_MINUTES=30 keeps generating new lives for that long, and SIM_SEED=n chooses other lives.

import * as fc from "fast-check";
import { expect, it } from "vitest";
import { messageOf } from "#errors/microceph-error.ts";
import { busyOperations } from "#test/life/busy-operations.ts";
import { allOperations, busyLives, type Life, live, lives } from "#test/life/life.ts";
import { useSimulatedDevices, withClusters } from "./simulate.ts";

useSimulatedDevices();

const minutes = Number(process.env.LIFE_MINUTES ?? 0);
const seed = Number(process.env.SIM_SEED ?? 74);
/** Shrinking a failure replays a life a few hundred times. */
const shrinkingMs = 30 * 60_000;

it("a cluster keeps its protection and its settings through any life", {
  timeout: minutes * 60_000 + shrinkingMs,
}, async () => {
  const end = performance.now() + minutes * 60_000;
  const accepted = new Set<string>();
  const totals = { lives: 0, actions: 0, mostHosts: 0 };
  const generated = lives({
    mostHosts: 12,
    steps: { minLength: 0, maxLength: 60 },
    work: { minLength: 0, maxLength: 150 },
    busySteps: 8,
    isSimulated: true,
  });
  let hasFailed = false;
  const check = async (life: Life): Promise<void> => {
    const owner = await withClusters((newCluster) => live(life, newCluster(), newCluster)).catch(
      (error: unknown) => {
        // Shrinking can take many minutes, in which the test would otherwise print nothing.
        if (!hasFailed) process.stdout.write(`A life has failed, and is being shrunk: ${messageOf(error)}\n`);
        hasFailed = true;
        throw error;
      },
    );
    for (const route of owner.accepted) accepted.add(route);
    totals.lives += 1;
    totals.actions += owner.history.length;
    totals.mostHosts = Math.max(totals.mostHosts, owner.mostHosts);
  };
  let round = 0;
  do {
    await fc.assert(fc.property(busyLives(), check), { seed: seed + round, numRuns: 20 });
    await fc.assert(fc.property(generated, check), { seed: seed + round++, numRuns: minutes > 0 ? 1 : 4 });
  } while (performance.now() < end);
  process.stdout.write(
    `${totals.lives} lives with ${totals.actions} actions, on up to ${totals.mostHosts} hosts\n`,
  );
  // A generator whose commands are all refused would find nothing. A restore is no request in the simulator,
  // and only members send the `record` requests.
  const routes = Object.values(allOperations).flatMap((one) => (one.isRealOnly ? [] : one.routes));
  if (minutes > 0) routes.push(...Object.values(busyOperations).flatMap((one) => one.routes));
  const never = routes.filter(
    (route) => !accepted.has(route) && !/^(backup|restore|rebuildMonitors|record.*)$/.test(route),
  );
  expect(new Set(never).size, never.join()).toBeLessThanOrEqual(minutes > 0 ? 0 : 4);
});
