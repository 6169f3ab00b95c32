// One generated life on real Ceph, with at most six hosts, 15 steps, and 40 steps that work with data.
// LIFE_SEED=n chooses another life.
import * as fc from "fast-check";
import { afterAll, expect, it } from "vitest";
import { isRootless } from "#scripts/lab/machine.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { LabWorld } from "#test/lab/support/lab-world.ts";
import { type Life, live, lives } from "#test/life/life.ts";
import { useSimulatedDevices, withClusters } from "#test/sim/life/simulate.ts";

const seed = Number(process.env.LIFE_SEED ?? 5);

labSuite("a generated life", () => {
  let world: LabWorld | undefined;

  // The result is compared with a new cluster of the same hosts, which the simulator builds.
  useSimulatedDevices();
  afterAll(async () => {
    await world?.stop();
    await world?.lab.down();
  });

  it("keeps the cluster's protection, settings and data at every step", {
    timeout: 30 * 60_000,
  }, async () => {
    // A life ends its growth and its decline with one further step each, in which all faults heal.
    const generated = lives({
      mostHosts: 6,
      steps: { minLength: 6, maxLength: 6 },
      work: { minLength: 20, maxLength: 20 },
      isSimulated: false,
    });
    const [life] = await fc.sample(generated, { seed, numRuns: 1 });
    const lab = new LabWorld(await Lab.up("life", { nodes: 1 }));
    world = lab;
    const owner = await withClusters((newCluster) => live(life as Life, lab, newCluster));
    process.stdout.write(`${owner.history.join("\n")}\n`);
    expect(owner.accepted.size).toBeGreaterThan(3);
    if (process.env.LIFE_SEED === undefined && !isRootless())
      expect([...owner.accepted]).toContain("restoreRepository");
  });
});
