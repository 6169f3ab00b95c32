// Two sites: images mirrored between two clusters, failover and failback. Real Ceph on both, each of one host.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { RemoteRow, ReplicatedFileSystem } from "#features/protection/replication/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { MirroredImages, otherSite, type Site, siteNames, sites } from "#test/lab/support/two-sites.ts";

labSuite("two sites", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let folder = "";
  let mirrored: MirroredImages;

  const refused = async (site: Site, exit: number, text: string, ...args: string[]): Promise<void> => {
    const { exitCode, stderr } = await cluster.cli(site, ...args);
    expect([args.join(" "), exitCode, stderr]).toEqual([args.join(" "), exit, expect.stringContaining(text)]);
  };

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "microceph-sites-"));
    const config = join(import.meta.dirname, "../../scripts/lab/ceph-extra.conf");
    const settings = await readFile(config, "utf8");
    // By default, cephfs-mirror scans for new snapshots every ten seconds.
    await writeFile(join(folder, "ceph.conf"), `${settings}cephfs mirror directory scan interval = 1\n`);
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(folder, "ceph.conf");
    lab = await Lab.up("sites", { nodes: 2, admission: "closed" });
    cluster = new LabCluster(lab);
    mirrored = new MirroredImages(cluster);
    for (const site of sites) {
      await cluster.run(site, "cluster", "bootstrap");
      await cluster.run(site, "disk", "add", "loop,1G,2");
      for (const pool of ["images", "single"]) await cluster.run(site, "pool", "create", pool, "--size", "2");
    }
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(folder, { recursive: true, force: true });
  });

  it("know each other by tokens that give no more than mirroring needs", async () => {
    const tokens = new Map<Site, string>();
    for (const site of sites) {
      tokens.set(site, (await cluster.run(site, "cluster", "export", siteNames[otherSite(site)])).trim());
    }
    const token = tokens.get("n1") ?? "";
    const importing = ["remote", "import"] as const;
    await refused(
      "n2",
      2,
      "created for a site named magical",
      ...importing,
      "simple",
      token,
      "--local-name",
      "x",
    );
    await refused(
      "n1",
      2,
      "was created by this cluster",
      ...importing,
      "self",
      token,
      "--local-name",
      "magical",
    );
    for (const site of sites) {
      const given = tokens.get(otherSite(site)) ?? "";
      await cluster.run(
        site,
        ...importing,
        siteNames[otherSite(site)],
        given,
        "--local-name",
        siteNames[site],
      );
      const rows = JSON.parse(await cluster.run(site, "remote", "list", "--format", "json")) as RemoteRow[];
      expect(rows).toEqual([
        { name: siteNames[otherSite(site)], local_name: siteNames[site], imported: true, exported: true },
      ]);
    }
    const { caps } = (
      await cluster.cephJson<{ caps: Record<string, string> }[]>("n1", "auth", "get", "client.remote-magical")
    )[0] ?? { caps: {} };
    expect(Object.entries(caps).filter(([, cap]) => cap.includes("*") && !cap.includes("tag"))).toEqual([]);
  });

  it("mirror a pool by journal and an image by snapshots", async () => {
    await mirrored.rbd("n1", "create", "images/one", "--size", "32M");
    await mirrored.rbd("n1", "create", "single/two", "--size", "32M");
    await mirrored.write("n1", "images/one");
    await cluster.run("n1", "replication", "enable", "rbd", "images", "--remote", "magical");
    await mirrored.write("n1", "single/two");
    const enable = (resource: string): string[] => [
      ...["replication", "enable", "rbd", resource, "--remote", "magical"],
    ];
    await cluster.run("n1", ...enable("single/two"), "--type", "snapshot");
    expect(await cluster.run("n1", ...enable("images"))).toContain("one");
    await refused("n1", 4, "[REPLICATION_CONFLICT]", ...enable("images/one"));
    for (const site of sites) await cluster.run(site, "enable", "rbd-mirror");
    await mirrored.copied("n1", "images/one");
    // Without a schedule, the image's only snapshot is older than the mirror daemons.
    await mirrored.copied("n1", "single/two");
    await mirrored.healthy("n1");
    expect((await mirrored.pools("n1")).map(({ remotes }) => remotes)).toEqual([["magical"], ["magical"]]);
    await cluster.run("n1", ...enable("single/two"), "--type", "snapshot", "--schedule", "1m");
    await cluster.run("n1", "replication", "configure", "rbd", "single/two", "--schedule", "2m");
    const ofTwo = ["--pool", "single", "--image", "two"];
    const schedule = await mirrored.rbd("n1", "mirror", "snapshot", "schedule", "ls", ...ofTwo);
    expect(schedule.trim()).toBe("every 2m");
    await mirrored.write("n1", "images/one");
    await mirrored.copied("n1", "images/one");
    expect((await mirrored.state("n2", "images/one"))?.[0]).toBe(false);
    const asMicroCeph = await cluster.run("n2", "replication", "status", "rbd", "images/one", "--json");
    expect(JSON.parse(asMicroCeph)).toMatchObject({
      ...{ name: "images/one", type: "journaling", is_primary: false, status: "up+replaying" },
      // What the other site says comes when its daemon has looked there.
      remotes: expect.any(Array),
    });
  });

  it("mirror the snapshots of a folder, and keep the copies when they do so no more", async () => {
    const mounted = (site: Site, words: string): Promise<string> =>
      lab.run(
        site,
        [
          ...["sh", "-ec"],
          `m=$(mktemp -d); ceph-fuse --client_fs home $m >/dev/null 2>&1; trap 'umount $m' EXIT; cd $m; ${words}; cd /`,
        ],
        minutes(2),
      );
    const enable = ["replication", "enable", "cephfs", "--volume", "home", "--remote", "magical"];
    await refused("n1", 1, "there is no file system home", ...enable, "--dir-path", "/a");
    await cluster.run("n1", "fs", "create", "home", "--size", "2");
    await refused("n1", 1, "the site magical has no file system home", ...enable, "--dir-path", "/a");
    await cluster.run("n2", "fs", "create", "home", "--size", "2");
    await mounted("n1", "mkdir -p a/b; echo first > a/b/file; mkdir a/.snap/one");
    await refused("n1", 2, "specify what to mirror", ...enable);
    await cluster.run("n1", ...enable, "--dir-path", "/a");
    await cluster.run("n1", "enable", "cephfs-mirror");
    const progress = (snapshot: string): Promise<unknown> =>
      lab.waitFor(
        `the snapshot ${snapshot} to be on both sites`,
        async (note) => {
          const said = await cluster.run("n1", "replication", "status", "cephfs", "home", "--format", "json");
          const [one] = JSON.parse(said) as ReplicatedFileSystem[];
          note(one);
          return one?.folders.some(({ path, last_snapshot }) => path === "/a" && last_snapshot === snapshot);
        },
        { ...minutes(4), everyMs: 1000 },
      );
    await progress("one");
    expect(await mounted("n2", "cat a/b/file; ls a/.snap")).toBe("first\none\n");
    await mounted("n1", "echo second > a/b/file; mkdir a/.snap/two");
    await progress("two");
    expect(await mounted("n2", "cat a/b/file a/.snap/one/b/file")).toBe("second\nfirst\n");
    await cluster.run("n1", ...enable, "--dir-path", "/a");
    await refused("n1", 4, "[REMOTE_IN_USE]", "remote", "remove", "magical");
    const disable = ["replication", "disable", "cephfs", "--volume", "home"];
    await refused("n1", 4, "[REPLICATION_CONFLICT]", ...disable);
    await refused("n1", 1, "is not mirrored", ...disable, "--dir-path", "/b");
    await cluster.run("n1", ...disable, "--dir-path", "/a");
    await cluster.run("n1", ...disable);
    expect(JSON.parse(await cluster.run("n1", "replication", "list", "cephfs", "--format", "json"))).toEqual(
      [],
    );
    expect(await cluster.run("n1", "disable", "cephfs-mirror", "--all")).toBe(
      "No cephfs-mirror configured.\n",
    );
    expect(await mounted("n2", "cat a/b/file a/.snap/one/b/file")).toBe("second\nfirst\n");
  });

  it("hand over, and take back, with all that was written", async () => {
    await cluster.run("n1", "replication", "demote", "rbd", "--remote", "magical");
    // The daemon that does it is killed on the way: the job is done when it is there again.
    const promoted = cluster.cli("n2", "replication", "promote", "rbd", "--remote", "simple");
    await lab.kill("n2", "daemon");
    await lab.start("n2");
    await promoted;
    await cluster.run("n2", "replication", "promote", "rbd", "--remote", "simple");
    for (const image of ["images/one", "single/two"]) {
      expect((await mirrored.state("n2", image))?.[0]).toBe(true);
      expect((await mirrored.state("n1", image))?.[0]).toBe(false);
    }
    await mirrored.write("n2", "images/one");
    await mirrored.copied("n2", "images/one");
  });

  it("go on without a site that is lost, which copies anew when it is back", async () => {
    await lab.kill("n2", "all");
    await cluster.run("n1", "replication", "promote", "rbd", "--remote", "magical", "--yes-i-really-mean-it");
    expect((await mirrored.state("n1", "images/one"))?.[0]).toBe(true);
    await mirrored.write("n1", "images/one");
    await lab.start("n2");
    await cluster.healthy("n2", minutes(1)).catch(() => undefined);
    await cluster.run("n2", "replication", "demote", "rbd", "--remote", "simple");
    await refused("n2", 4, "[DATA_LOSS_UNCONFIRMED]", "replication", "resync", "rbd", "images");
    await cluster.run("n2", "replication", "resync", "rbd", "images", "--yes-i-really-mean-it");
    await mirrored.copied("n1", "images/one");
    await refused("n1", 4, "[REMOTE_IN_USE]", "remote", "remove", "magical");
  });

  it("part, and keep what they have", async () => {
    await refused("n1", 4, "[DATA_LOSS_UNCONFIRMED]", "replication", "disable", "rbd", "images");
    await refused("n1", 4, "in Image mirroring mode", "replication", "disable", "rbd", "single");
    const kept = await mirrored.digest("n2", "images/one");
    // What is written there is nobody's copy any more.
    await cluster.run("n2", "replication", "promote", "rbd", "--remote", "simple", "--yes-i-really-mean-it");
    const reportsPrimaries = () =>
      lab.waitFor(
        "the daemon of n2 to report both images as primary",
        async (note) => {
          const images = (await mirrored.pools("n2")).flatMap((pool) => pool.images);
          note(images);
          return (
            images.length === 2 &&
            images.every(({ is_primary, state }) => is_primary && state === "up+stopped")
          );
        },
        { ...minutes(4), everyMs: 2000 },
      );
    // A forced promotion can blocklist the daemon, which needs the other site to start again.
    await reportsPrimaries();
    for (const pool of ["images", "single"]) {
      await cluster.run("n1", "replication", "disable", "rbd", pool, "--force");
    }
    expect(await mirrored.pools("n1")).toEqual([]);
    await cluster.run("n1", "remote", "remove", "magical");
    expect(JSON.parse(await cluster.run("n1", "remote", "list", "--format", "json"))).toEqual([]);
    expect(await lab.run("n1", ["ceph", "config-key", "ls"])).not.toContain("rbd/mirror/site_name");
    await reportsPrimaries();
    // A copy would have been gone within seconds: the daemon looks at its peers every half minute.
    for (const pool of ["images", "single"]) {
      await cluster.run("n2", "replication", "disable", "rbd", pool, "--force");
    }
    expect(await mirrored.digest("n2", "images/one")).toBe(kept);
    expect(await mirrored.digest("n1", "images/one")).toBe(kept);
    for (const site of sites) await cluster.run(site, "disable", "rbd-mirror", "--all");
    expect(await mirrored.digest("n2", "images/one")).toBe(kept);
  });

  it("can keep a copy that remains after the primary site has stopped mirroring", async () => {
    for (const site of sites) {
      const token = (await cluster.run(otherSite(site), "cluster", "export", siteNames[site])).trim();
      await cluster.run(
        site,
        "remote",
        "import",
        siteNames[otherSite(site)],
        token,
        "--local-name",
        siteNames[site],
      );
      await cluster.run(site, "pool", "create", "late", "--size", "2");
    }
    await mirrored.rbd("n1", "create", "late/kept", "--size", "32M");
    await mirrored.write("n1", "late/kept");
    await cluster.run("n1", "replication", "enable", "rbd", "late", "--remote", "magical");
    await cluster.run("n2", "enable", "rbd-mirror");
    await mirrored.copied("n1", "late/kept");
    await cluster.run("n2", "disable", "rbd-mirror", "--all");
    const disable = ["replication", "disable", "rbd", "late", "--force"];
    await cluster.run("n1", ...disable);
    await refused("n2", 4, "rbd mirror image promote --force late/IMAGE", ...disable);
    await mirrored.rbd("n2", "mirror", "image", "promote", "--force", "late/kept");
    await cluster.run("n2", ...disable);
    await cluster.run("n2", "remote", "remove", "simple");
    expect(await mirrored.digest("n2", "late/kept")).toBe(await mirrored.digest("n1", "late/kept"));
  });
});
