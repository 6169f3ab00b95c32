// A link breaks in one direction while the operator has set primary affinities. Real Ceph.
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { completedWrites } from "../lab/support/checked-data.ts";
import { type LabCluster, minutes } from "../lab/support/cluster.ts";
import { healthyTrio, trio } from "../lab/support/healthy-trio.ts";
import type { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";

interface OsdDump {
  readonly osds: readonly { readonly primary_affinity: number }[];
}

const affinitiesIn = ({ osds }: OsdDump): number[] => osds.map(({ primary_affinity }) => primary_affinity);

labSuite("primary affinities that the operator set", () => {
  let lab: Lab;
  let cluster: LabCluster;

  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("affinity"));
  });
  afterAll(async () => {
    await lab?.down();
  });

  async function affinities(node: string): Promise<number[]> {
    return affinitiesIn(await cluster.cephJson<OsdDump>(node, "osd", "dump"));
  }

  it("do not block writes on a broken link, and are restored after kill -9 and a change of leader", async () => {
    for (const [index, value] of ["0.5", "0.3", "0.25"].entries()) {
      await cluster.ceph("n1", "osd", "primary-affinity", `osd.${index + 1}`, value);
    }
    const configured = await affinities("n1");
    const { name: leader, epoch } = await cluster.holder("n1");
    const [otherEnd = "", third = ""] = trio.filter((node) => node !== leader);

    await lab.cutOneWay(leader, otherEnd);
    // The writes start before anything has adapted to the fault.
    const writes = { count: 64, timeoutMs: 90_000 };
    expect(await completedWrites(lab, third, "data", writes)).toBe(64);
    expect(await completedWrites(lab, otherEnd, "data", writes)).toBe(64);
    const during = await affinities(third);
    expect(during.map(Math.round).sort()).toEqual([0, 0, 1]);

    for (const node of trio) await lab.kill(node, "daemon");
    await lab.heal();
    await Promise.all([lab.start(otherEnd), lab.start(third)]);
    await cluster.holder(third, (found) => found.name !== leader && found.epoch > epoch);
    await lab.start(leader);
    await cluster.waitForCeph(
      third,
      `the affinities ${configured.join(", ")}, and no saved affinity`,
      async (query, note) => {
        const current = affinitiesIn(await query<OsdDump>("osd", "dump"));
        const saved = await query<object>("config-key", "dump", "microceph/primary-affinity/");
        note({ current, saved });
        return isDeepStrictEqual(current, configured) && Object.keys(saved).length === 0;
      },
      { ...minutes(4), everyMs: 1000 },
    );
  });
});
