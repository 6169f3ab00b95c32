// The two protections against the loss of a site: a mirror on a second site, and a backup. The tests run in order.
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { isRootless } from "#scripts/lab/machine.ts";
import { LabCluster, minutes } from "./support/cluster.ts";
import { Lab } from "./support/lab.ts";
import { labSuite, rootTest } from "./support/lab-suite.ts";
import { MirroredImages, otherSite, siteNames, sites } from "./support/two-sites.ts";

const image = "images/one";

labSuite("two sites of one host each", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let images: MirroredImages;
  let directory: string;
  const run = (node: string, line: string): Promise<string> => cluster.run(node, ...line.split(" "));

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "microceph-disasters-"));
    lab = await Lab.up("disasters", { nodes: 2, admission: "closed" });
    cluster = new LabCluster(lab);
    images = new MirroredImages(cluster);
    // The disks of n1 must outlive its state directory.
    const disks = { n1: isRootless() ? ["loop,1G,2"] : await lab.disk("n1", "1G", 2), n2: ["loop,1G,2"] };
    await Promise.all(
      sites.map(async (site) => {
        await run(site, "cluster bootstrap");
        await cluster.run(site, "disk", "add", ...disks[site]);
        await run(site, "pool create images --size 2");
      }),
    );
    await images.rbd("n1", "create", image, "--size", "32M");
    await images.write("n1", image);
  });
  afterAll(async () => {
    await lab?.down();
    await rm(directory, { recursive: true, force: true });
  });

  // Gate: replication
  it("mirror an image, and fail over to the second site with all of its data", async () => {
    for (const site of sites) {
      const token = await run(otherSite(site), `cluster export ${siteNames[site]}`);
      await run(
        site,
        `remote import ${siteNames[otherSite(site)]} ${token.trim()} --local-name ${siteNames[site]}`,
      );
    }
    await run("n1", `replication enable rbd images --remote ${siteNames.n2}`);
    await run("n2", "enable rbd-mirror");
    const initial = await images.copied("n1", image);
    await images.write("n1", image);
    const latest = await images.copied("n1", image);
    expect(latest).not.toBe(initial);

    await run("n1", `replication demote rbd --remote ${siteNames.n2}`);
    await run("n2", `replication promote rbd --remote ${siteNames.n1}`);
    expect((await images.state("n1", image))?.[0]).toBe(false);
    expect((await images.state("n2", image))?.[0]).toBe(true);
    expect(await images.digest("n2", image)).toBe(latest);
    await images.write("n2", image);
  });

  // Gate: state-backup
  rootTest(
    "restore a site from its backup and its disks after its host was reinstalled",
    "block devices",
    async () => {
      const [backup, passphrase] = [join(directory, "cluster.backup"), join(directory, "passphrase")];
      await writeFile(passphrase, "correct horse battery\n");
      const digest = await images.digest("n1", image);
      const before = await lab.mesh("n1");
      await run("n1", `cluster backup ${backup} --passphrase-file ${passphrase}`);
      await Promise.all(sites.map((site) => lab.kill(site, "all")));
      const { state } = lab.hosts.node("n1").files;
      for (const name of await readdir(state)) await rm(join(state, name), { recursive: true });

      await lab.start("n1");
      await run("n1", `cluster restore ${backup} --passphrase-file ${passphrase}`);
      expect((await lab.mesh("n1")).cluster?.id).toBe(before.cluster?.id);
      await lab.waitFor("the restored member to list disks", () => run("n1", "disk list"), minutes(2));
      await run("n1", "disk adopt --without-monitors");
      await lab.waitFor(
        "the former member to count as failed, and its monitor as lost",
        async (note) => {
          const { members } = await lab.mesh("n1");
          const plan = await cluster.cli("n1", "cluster", "recover", "--monitors-from-osds", "--dry-run");
          note(plan);
          return (
            members.some(({ presence }) => presence === "failed") && plan.stdout.includes("build one monitor")
          );
        },
        { ...minutes(2), everyMs: 1000 },
      );
      await run("n1", "cluster recover --monitors-from-osds --yes-i-really-mean-it");
      await run("n1", `cluster remove ${before.self.id} --dead`);
      expect(
        await lab.waitFor("the image to be readable", () => images.digest("n1", image), minutes(3)),
      ).toBe(digest);
    },
  );
});
