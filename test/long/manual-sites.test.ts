// docs/advanced/mirrors.md, typed as it stands: two clusters of one host each. Real Ceph on both.
import { afterAll, beforeAll, expect, it } from "vitest";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { shownLines, typeLines } from "#test/lab/support/manual.ts";
import { type ManualLab, manualLab } from "#test/lab/support/manual-lab.ts";

const [east, west] = ["n1", "n2"] as const;

labSuite("two sites, one in the east and one in the west", () => {
  let made: ManualLab | undefined;
  let lab: Lab;
  let cluster: LabCluster;

  beforeAll(async () => {
    made = await manualLab("manual-sites", { nodes: 2, admission: "closed" });
    ({ lab, cluster } = made);
    await Promise.all(
      [east, west].map(async (site) => {
        await cluster.run(site, "cluster", "bootstrap");
        await cluster.run(site, "disk", "add", "loop,2G,2");
        // By default, rbd-mirror notices a newly mirrored pool only after up to 30 seconds.
        await cluster.ceph(
          site,
          "config",
          "set",
          "global",
          "rbd_mirror_pool_replayers_refresh_interval",
          "3",
        );
      }),
    );
  });
  afterAll(() => made?.end());

  it("are typed as the page has them", async () => {
    const token = async (site: string, name: string): Promise<string> =>
      (await cluster.run(site, "cluster", "export", name)).trim();
    const inHome = (words: string): string =>
      `m=$(mktemp -d) && ceph-fuse --client_fs home $m && ${words.replaceAll("/mnt", "$m")} && umount $m`;
    const image = (site: string, name: string): Promise<string> =>
      lab.run(site, ["rbd", "create", name, "--size", "16M"], minutes(1));
    const copied = (name: string): Promise<unknown> =>
      lab.waitFor(
        `${name} to be at the other site`,
        async () => (await lab.exec(west, ["rbd", "info", name], minutes(1))).exitCode === 0,
        { ...minutes(4), everyMs: 1000 },
      );
    const faults = await typeLines(
      lab,
      shownLines("advanced/mirrors.md"),
      {
        "microceph remote import east TOKEN --local-name west": {
          as: async () => `microceph remote import east ${await token(east, "west")} --local-name west`,
        },
        "microceph remote import west TOKEN --local-name east": {
          as: async () => `microceph remote import west ${await token(west, "east")} --local-name east`,
        },
        "microceph replication enable rbd images --remote west": {
          first: () => image(east, "images/disk1"),
          on: [east],
        },
        "microceph replication enable rbd single/db --remote west --type snapshot --schedule 5m": {
          first: async () => {
            for (const site of [east, west]) await cluster.run(site, "pool", "create", "single");
            await image(east, "single/db");
          },
          on: [east],
        },
        "microceph replication list rbd": { on: [east] },
        "microceph replication demote rbd --remote west": {
          first: async () => {
            await copied("images/disk1");
            await copied("single/db");
          },
        },
        "microceph replication promote rbd --remote east --yes-i-really-mean-it": {
          // Both sections begin with images that are written in the east.
          first: async () => {
            await cluster.run(west, "replication", "demote", "rbd", "--remote", "east");
            await cluster.run(east, "replication", "promote", "rbd", "--remote", "west");
          },
        },
        "microceph replication enable cephfs --volume home --remote west --dir-path /projects": {
          first: async () => {
            for (const site of [east, west]) await cluster.run(site, "fs", "create", "home");
            await lab.run(east, ["sh", "-ec", inHome("mkdir /mnt/projects")], minutes(2));
          },
        },
        "mkdir /mnt/projects/.snap/monday": { as: inHome("mkdir /mnt/projects/.snap/monday") },
      },
      { "": [east, west], east: [east], west: [west] },
    );
    expect(faults).toEqual([]);
  });
});
