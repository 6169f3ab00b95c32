// Mirroring between sites that have no site name in Ceph, as after an import by the released build.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { MirroredImages, otherSite, type Site, siteNames, sites } from "#test/lab/support/two-sites.ts";

labSuite("two sites without site names", () => {
  const enable = ["replication", "enable", "rbd", "single/db", "--remote", "magical", "--type", "snapshot"];
  let lab: Lab;
  let cluster: LabCluster;
  let mirrored: MirroredImages;

  const importAt = async (site: Site): Promise<void> => {
    const other = otherSite(site);
    const token = (await cluster.run(other, "cluster", "export", siteNames[site])).trim();
    await cluster.run(site, "remote", "import", siteNames[other], token, "--local-name", siteNames[site]);
  };

  beforeAll(async () => {
    lab = await Lab.up("names", { nodes: 2, admission: "closed" });
    cluster = new LabCluster(lab);
    mirrored = new MirroredImages(cluster);
    for (const site of sites) {
      await cluster.run(site, "cluster", "bootstrap");
      await cluster.run(site, "disk", "add", "loop,1G,2");
      await cluster.run(site, "pool", "create", "single", "--size", "2");
    }
    for (const site of sites) {
      await importAt(site);
      await lab.run(site, ["ceph", "config-key", "rm", "rbd/mirror/site_name"]);
    }
    await mirrored.rbd("n1", "create", "single/db", "--size", "32M");
    await mirrored.write("n1", "single/db");
  });
  afterAll(() => lab?.down());

  it("refuses a snapshot that the other site would skip, until that site's daemon has connected", async () => {
    const { exitCode, stderr } = await cluster.cli("n1", ...enable);
    expect([exitCode, stderr]).toEqual([4, expect.stringContaining("magical would never copy single/db")]);
    expect(await mirrored.state("n1", "single/db")).toBeNull();
    expect(await mirrored.rbd("n1", "mirror", "pool", "info", "single")).toContain("Site Name: simple");
    for (const site of sites) await cluster.run(site, "enable", "rbd-mirror");
    await lab.waitFor(
      "the command to succeed",
      async () => (await cluster.cli("n1", ...enable)).exitCode === 0,
      { ...minutes(1), everyMs: 2000 },
    );
    await mirrored.copied("n1", "single/db");
  });

  it("keeps mirroring, and becomes healthy, when the other site imports the token again", async () => {
    expect((await mirrored.pools("n1"))[0]?.health.replication).toBe("WARNING");
    await importAt("n2");
    await mirrored.healthy("n1");
    await mirrored.write("n1", "single/db");
    await mirrored.rbd("n1", "mirror", "image", "snapshot", "single/db");
    await mirrored.copied("n1", "single/db");
  });
});
