// The placement model against what real Ceph does with a used cluster. Other changes: PLACEMENT_SEED=N.
import { afterAll, beforeAll, expect, it } from "vitest";
import { obstaclesOf } from "#ceph/placement/obstacles.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { stepKinds } from "#test/lab/support/placement-steps.ts";
import { PlacementTrial, placementSeed } from "#test/lab/support/placement-trial.ts";
import { UsedCluster } from "#test/lab/support/used-cluster.ts";
import { model } from "#test/support/placement.ts";
import { Random } from "#test/support/virtual-time.ts";

/** The predicted usage of an OSD may be wrong by this part of its size. */
const tolerance = 0.03;

labSuite(`the placement model on a used cluster (PLACEMENT_SEED=${placementSeed})`, () => {
  const random = new Random(placementSeed);
  let used: UsedCluster;
  let trial: PlacementTrial;

  beforeAll(async () => {
    used = await UsedCluster.up("model-long", { fill: 0.45 });
    trial = new PlacementTrial(used);
    await used.commands({
      prefix: "config set",
      who: "osd",
      name: "osd_mclock_profile",
      value: "high_recovery_ops",
    });
  });
  afterAll(() => used?.down());

  /** A random step of this kind that the model accepts, and that moves at least 50 MiB. */
  async function acceptedStep(snapshot: PlacementSnapshot, kind: "markOut" | "changeRule") {
    const before = await model.predict(snapshot, []);
    for (let attempt = 0; attempt < 100; attempt += 1) {
      const step = stepKinds[kind](snapshot, random);
      if (!step?.changes) continue;
      const forecast = await model.predict(snapshot, step.changes);
      const isAccepted = obstaclesOf(before, forecast).length === 0;
      if (isAccepted && forecast.movedBytes > 50 * 2 ** 20) return { step, forecast };
    }
    throw new Error(`the model accepts no step of the kind ${kind}`);
  }

  it("refuses replicas that the operator's rule cannot place, and changes their number under load", async () => {
    const { cluster } = used;
    const refused = await cluster.cli("n2", "pool", "set-rf", "--size", "4", "fast");
    expect([refused.exitCode, refused.stderr]).toEqual([
      4,
      expect.stringMatching(/fast.*ssd OSDs.*OSD_NEEDED/s),
    ]);
    expect(await cluster.run("n2", "pool", "create", "new", "--dry-run")).toContain("loss of 1 host");
    expect(await cluster.ceph("n1", "osd", "pool", "ls")).not.toContain("new");

    const writer = await used.startWriter();
    await cluster.run("n2", "pool", "set-rf", "--size", "2", "fast");
    await cluster.run("n2", "pool", "set-rf", "--size", "3", "fast");
    await cluster.healthy("n1");
    expect(await writer.stop()).toMatchObject({ errors: [], writes: expect.toSatisfy((count) => count > 0) });
    expect(await cluster.ceph("n1", "osd", "pool", "get", "fast", "crush_rule")).toContain("operator_ssd");
  });

  it.each(["markOut", "changeRule"] as const)("predicts how full each OSD is after %s", async (kind) => {
    await trial.takeControl();
    const { step, forecast } = await acceptedStep(await trial.snapshot(), kind);
    const label = JSON.stringify(step.changes);
    await used.commands(...step.commands);
    await trial.expectMapping(forecast, label);
    await used.lab.waitFor(
      `all data to have moved as predicted after ${label}`,
      async (note) => {
        const { osds, pools } = await trial.snapshot();
        const waiting = pools.flatMap(({ groups }, pool) =>
          groups.filter(
            ({ state, acting }, group) =>
              !state.startsWith("active+clean") ||
              acting.join() !== forecast.pools[pool]?.mapping[group]?.join(),
          ),
        );
        // Ceph reports no usage for an OSD that is out.
        const errors = osds.flatMap(({ sizeBytes, usedBytes }, index) =>
          sizeBytes === 0 ? [] : [usedBytes / sizeBytes - (forecast.osds[index]?.fill ?? 0)],
        );
        note({ waiting: waiting.length, errors });
        return waiting.length === 0 && errors.every((error) => Math.abs(error) < tolerance);
      },
      { ...minutes(4), everyMs: 3000 },
    );
    await expect(used.verify()).resolves.toBeUndefined();
  });

  it("predicts where Ceph puts every placement group", async () => {
    await trial.takeControl();
    await trial.compareMappings(random, 8);
  });
});
