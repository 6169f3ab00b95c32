// A used cluster runs out of space. The advice leads back to health.
import { afterAll, beforeAll, expect, it } from "vitest";
import { fillUp } from "#test/lab/support/filling.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { followAdvice } from "#test/lab/support/owner/follow-advice.ts";
import { OwnerCluster } from "#test/lab/support/owner/owner-cluster.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";

const mib = 2 ** 20;

rootSuite("advice about space", "block devices", () => {
  let owner: OwnerCluster;
  let albums = 0;

  async function write(bytes: number): Promise<number> {
    await owner.write(`more-${++albums}`, Math.ceil(bytes / mib), mib);
    return bytes;
  }

  beforeAll(async () => {
    owner = await OwnerCluster.up("advice-sp", { disks: { n1: [512], n2: [640], n3: [1024] }, fill: 0.5 });
  });
  afterAll(() => owner?.down());
  stopAfterFailure();

  // Advice: OSD_NEARFULL
  it("adds a disk to the host that is nearly full", async () => {
    await fillUp(owner.cluster, "n1", write, 0.86);
    await owner.incidents.only("n1", "OSD_NEARFULL", "on n1");
    const [first] = await followAdvice(owner, { disk: "1G" });
    expect(first?.command).toMatch(/--target n1$/);
  });

  // Advice: OSD_FULL
  it("accepts writes again after a disk is added to the host that is full", async () => {
    await fillUp(owner.cluster, "n1", write);
    await owner.incidents.listed("n1", "OSD_FULL");
    const [first] = await followAdvice(owner, { disk: "1G" });
    expect(first?.command).toMatch(/--target n2$/);
  });
});
