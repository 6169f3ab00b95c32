// Random changes of a real cluster's maps, compared with the placement model. Other changes: PLACEMENT_SEED=N.
import { afterAll } from "vitest";
import { labSuite, rootTest } from "../lab/support/lab-suite.ts";
import { PlacementTrial, placementSeed } from "../lab/support/placement-trial.ts";
import { UsedCluster } from "../lab/support/used-cluster.ts";
import { Random } from "../support/virtual-time.ts";

labSuite(`the placement model (PLACEMENT_SEED=${placementSeed})`, () => {
  let used: UsedCluster | undefined;
  afterAll(() => used?.down());

  rootTest("predicts where Ceph puts every placement group", "block devices", async () => {
    used = await UsedCluster.up("model", { fill: 0 });
    const trial = new PlacementTrial(used);
    await trial.takeControl();
    await trial.compareMappings(new Random(placementSeed), 2);
  });
});
