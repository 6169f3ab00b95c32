import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { DataKinds, type Fingerprint, type Kind, kindsOf } from "#test/lab/support/data-kinds.ts";
import { LabIncidents } from "#test/lab/support/incidents.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import type { ManualLab } from "#test/lab/support/manual-lab.ts";
import {
  importOtherSite,
  MirroredImages,
  mirrorIncident,
  mirrorsInOrder,
  type Site,
  sites,
  twoSites,
} from "#test/lab/support/two-sites.ts";

/** `kernel-mirror.test.ts` has the mapped image. */
const imageKinds = kindsOf("image").filter((kind) => kind !== "mapped");
const fileKinds = kindsOf("files");
const bySnapshots = "--remote magical --type snapshot --schedule 1h";
const enableFiles = "microceph replication enable cephfs --volume home --remote magical";

/** What a copy must have in common with an image. The notes for the other site are not the owner's metadata. */
function imageProperties(found: Fingerprint | null): object | null {
  if (found === null) return null;
  const metadata = Object.entries(found.metadata ?? {}).filter(([key]) => !/^(?:microceph|\.rbd)/.test(key));
  return { ...found, metadata, mirroring: String(found.mirroring).split(",")[0] };
}

/** All other properties are announced as missing. */
function fileProperties(found: Fingerprint | null): object | null {
  return found && { data: found.data, owners: found.owners, times: found.times };
}

labSuite("mirrors between two sites", () => {
  let made: ManualLab | undefined;
  let lab: Lab;
  let cluster: LabCluster;
  let images: MirroredImages;
  let source: DataKinds;
  let destination: DataKinds;

  const sh = (site: Site, script: string): Promise<string> =>
    lab.run(site, ["sh", "-ec", `exec 2>&1; ${script}`], minutes(6));
  const inHome = (site: Site, script: string): Promise<string> =>
    sh(
      site,
      `m=$(mktemp -d); ceph-fuse --client_fs home $m >/dev/null 2>&1; trap 'cd /; umount $m' EXIT; cd $m; ${script}`,
    );
  const refused = async (site: Site, line: string, text: string): Promise<void> => {
    const { exitCode, stderr } = await lab.exec(site, line.split(" "), minutes(3));
    expect([exitCode === 0, stderr]).toEqual([false, expect.stringContaining(text)]);
  };
  const arrived = async (
    kinds: readonly Kind[],
    properties: (found: Fingerprint | null) => object | null,
  ): Promise<void> => {
    const wanted = await source.fingerprints(kinds);
    expect(kinds.filter((kind) => wanted[kind]?.data === undefined)).toEqual([]);
    await lab.waitFor(
      `${kinds.join(", ")} to be the same at both sites`,
      async (note) => {
        const found = await destination.fingerprints(kinds);
        const pairs = kinds.map((kind) => [kind, properties(wanted[kind]), properties(found[kind])]);
        const different = pairs.filter(([, a, b]) => !isDeepStrictEqual(a, b));
        note(different);
        return different.length === 0;
      },
      { ...minutes(2), everyMs: 3000 },
    );
  };

  beforeAll(async () => {
    made = await twoSites("mirrors", "loop,1G,3");
    ({ lab, cluster } = made);
    images = new MirroredImages(cluster);
    source = new DataKinds(lab, "n1");
    destination = new DataKinds(lab, "n2");
    await Promise.all(sites.map((site) => sh(site, "microceph pool create single --pg-num 4")));
    await lab.waitFor(
      "the sites to see each other as strangers",
      async () => (await lab.mesh("n1")).conflicts.some(({ kind }) => kind === "other-cluster"),
      minutes(1),
    );
    await Promise.all(sites.map((site) => importOtherSite(cluster, site)));
    await sh(
      "n1",
      `for image in db log; do head -c 12M /dev/urandom | rbd import --no-progress - single/$image; done
      microceph replication enable rbd single/db --remote magical --type snapshot --schedule 1m
      microceph replication enable rbd single/log --remote magical`,
    );
    await Promise.all([
      source.create([...imageKinds, ...fileKinds]).then(() => sh("n1", "microceph enable cephfs-mirror")),
      destination.createStorage([...imageKinds, "quota"]),
    ]);
  }, minutes(15).deadlineMs);
  afterAll(() => made?.end());

  it("do not report each other as strangers", async () => {
    for (const site of sites) expect((await lab.mesh(site)).conflicts).toEqual([]);
  });

  it("say how old each copy is", async () => {
    expect(await cluster.run("n1", "status")).toContain("Mirrored:");
    await mirrorIncident(cluster, "n1", "MIRROR_NO_PEER", "images of mirrored");
    for (const site of sites) await mirrorsInOrder(cluster, site, /images of mirrored/);
    expect((await lab.cephStatus("n1")).mirrors).toContainEqual({
      ...{ source: "single", site: "magical", direction: "sent" },
      copied_at: expect.toSatisfy((at: string) => Date.now() - Date.parse(at) < 240_000),
    });
  });

  it.each(["db", "log"])("restore %s in place, with the same result at the other site", async (name) => {
    const image = `single/${name}`;
    // An image without changes since its previous snapshot is the case in which a rollback goes unnoticed.
    for (const snapshot of ["first", "good"])
      await sh("n1", `microceph snapshot create image:${image} ${snapshot}`);
    const good = await images.digest("n1", image);
    await sh("n1", `rbd resize --no-progress --size 16M ${image}`);
    await images.write("n1", image);
    if (name === "db") await images.rbd("n1", "mirror", "image", "snapshot", image);
    expect(await images.copied("n1", image)).not.toBe(good);
    const restore = `microceph snapshot restore image:${image} good --in-place`;
    await sh("n1", restore);
    expect(await images.copied("n1", image)).toBe(good);
    await refused("n2", restore, "read-only copy");
    expect(await sh("n1", "rbd mirror snapshot schedule ls -R")).toMatch(/db +every 1m/);
  });

  it("take no mirror snapshot during a restore, even if the pool has a schedule", async () => {
    const schedule = "rbd mirror snapshot schedule";
    await sh("n1", `${schedule} add --pool single 1m`);
    const restored = sh("n1", "microceph snapshot restore image:single/db first --in-place");
    const rewrite = async () =>
      lab.processes("n1").find(({ args }) => args.includes("snapshots.image_rewrite:rewrite"))?.pid;
    const pid = await lab.waitFor("the restore to write", rewrite, { ...minutes(4), everyMs: 20 });
    process.kill(pid, "SIGSTOP");
    const due = await sh("n1", `${schedule} status --pool single`).finally(() =>
      process.kill(pid, "SIGCONT"),
    );
    await restored;
    expect(due).toMatch(/^2243-.* single\/db/m);
    expect(await sh("n1", `${schedule} rm --pool single; ${schedule} ls -R`)).toMatch(/db +every 1m\s*$/);
  });

  it("refuse a directory whose destination holds other data", async () => {
    await inHome("n1", "mkdir letters; echo new >letters/one; mkdir letters/.snap/first");
    await inHome("n2", "mkdir letters; echo precious >letters/own");
    await refused("n1", `${enableFiles} --dir-path /letters`, "holds other data");
    expect(await inHome("n2", "cat letters/own; rm letters/own")).toBe("precious\n");
  });

  it("report the subvolume entry of an earlier version, and replace it only after a confirmation", async () => {
    await sh("n1", `${enableFiles} --dir-path /letters`);
    const files = (await sh("n1", "ceph fs subvolume getpath home claim")).trim();
    await sh(
      "n1",
      `ceph fs snapshot mirror add home ${files}; ceph fs subvolume snapshot create home claim first`,
    );
    const incident = await mirrorIncident(cluster, "n1", "MIRROR_MISSING", files);
    await refused("n1", `${enableFiles} --subvolume claim`, "with --yes");
    expect(await sh("n1", "microceph replication list cephfs")).toContain(files);
    await new LabIncidents(cluster).follow("n1", incident);
    await arrived(["subvolume"], fileProperties);
    expect((await sh("n2", "ceph fs subvolume getpath home claim")).trim()).toBe(files);
  });

  it("copy every kind of directory, and announce the properties that the copy lacks", async () => {
    const paths = ["/projects", "/media", "/volumes/tv"];
    const said = await sh("n1", `${enableFiles} --subvolume docs`);
    for (const omitted of ["extended attributes", "quotas", "layouts", "hard links"])
      expect(said).toContain(omitted);
    for (const path of paths) await sh("n1", `${enableFiles} --dir-path ${path}`);
    await inHome("n1", `mkdir ${paths.map((path) => `.${path}/.snap/first`).join(" ")}`);
    await sh("n1", "microceph snapshot create docs first");
    await arrived(fileKinds, fileProperties);
  });

  it("copy a change to a file that has several hard links, or once had them", async () => {
    const unlinked = "projects/report";
    await inHome("n1", "rm projects/same; mkdir projects/.snap/unlinked");
    await arrived(["quota"], fileProperties);
    await source.change(["layout", "share"]);
    await inHome("n1", `echo changed >>${unlinked}; sync ${unlinked}`);
    const changedAt = Date.now();
    await inHome("n1", "mkdir projects/.snap/linked media/.snap/linked");
    await sh("n1", "microceph snapshot create docs linked");
    await lab.waitFor(
      "the new snapshots to be reported as copied",
      async (note) => {
        const { mirrors = [] } = await lab.cephStatus("n1");
        note(mirrors);
        const changed = mirrors.filter((one) => /\/(?:projects|media|docs)$/.test(one.source));
        return changed.filter(({ copied_at: at }) => Date.parse(at ?? "") >= changedAt).length === 3;
      },
      { ...minutes(2), everyMs: 500 },
    );
    const kinds = ["quota", "layout", "share"] as const;
    const [wanted, found] = await Promise.all([source.fingerprints(kinds), destination.fingerprints(kinds)]);
    for (const kind of kinds) expect(fileProperties(found[kind])).toEqual(fileProperties(wanted[kind]));
    const digests = "sha256sum projects/.snap/linked/report media/.snap/linked/same";
    expect(await inHome("n2", digests)).toBe(await inHome("n1", digests));
  });

  it("pause a directory that is used at the other site, until the changes are moved away", async () => {
    await inHome("n2", "echo precious >letters/one");
    await mirrorIncident(cluster, "n2", "MIRROR_SPLIT", "/letters/one");
    await inHome("n1", "echo late >letters/one; sync letters/one; mkdir letters/.snap/late");
    await mirrorIncident(cluster, "n1", "MIRROR_SPLIT", "/letters/one");
    await expect
      .poll(() => sh("n1", "microceph replication list cephfs"), { timeout: 60_000, interval: 1000 })
      .toMatch(/letters.* failed/);
    await refused("n1", `${enableFiles} --dir-path /letters --yes`, "has been changed");
    expect(await inHome("n2", "cat letters/one; mv letters/one saved")).toBe("precious\n");
    await sh("n1", `${enableFiles} --dir-path /letters`);
    await expect
      .poll(() => inHome("n2", "cat letters/.snap/late/one"), { timeout: 90_000, interval: 2000 })
      .toBe("late\n");
  });

  it("tell the owner's changes from those of an interrupted copy", async () => {
    const attribute = "'letters', 'ceph.mirror.dirty_snap_id'";
    const python = (line: string): string => `python3 -c "import os; ${line}"`;
    // This file is older than the interruption.
    await inHome("n2", "mkdir staged; echo precious >staged/old");
    // The daemon leaves this state if its site fails while it copies a snapshot.
    const notUtf8 = "letters/half-$(printf 'K\\366ln')";
    await inHome("n2", `${python(`os.setxattr(${attribute}, b'9999')`)}; echo partial >${notUtf8}`);
    await expect
      .poll(() => inHome("n2", python(`print(os.getxattr(${attribute}))`)), {
        timeout: 60_000,
        interval: 1000,
      })
      .toMatch(/9999 \d+/);
    // Changes are dated in whole seconds.
    await delay(1000);
    await inHome("n2", "mv staged letters/own");
    await mirrorIncident(cluster, "n2", "MIRROR_SPLIT", "/letters/own");
    await inHome("n2", "rm -r letters/half* letters/own");
    await sh("n1", `${enableFiles} --dir-path /letters`);
    for (const site of sites) await mirrorsInOrder(cluster, site, /images of mirrored/);
  });

  it("continue an unchanged copy of a directory, but not one that was changed", async () => {
    const disable = "microceph replication disable cephfs --volume home --dir-path /media";
    await sh("n1", `${disable}; ${enableFiles} --dir-path /media; ${disable}`);
    await inHome("n2", "echo precious >media/inner/own");
    await refused("n1", `${enableFiles} --dir-path /media`, "has been changed");
  });

  it("use the new key and addresses of a token for images and directories", async () => {
    await sh("n2", "microceph client rekey remote-simple --disconnect-clients >/dev/null");
    await sh("n1", "microceph client rekey remote-magical --disconnect-clients >/dev/null");
    const [peer] = (await images.pools("n2")).find(({ pool }) => pool === "single")?.peers ?? [];
    // An address of the lab's network at which no host answers, as after the other site has moved.
    const gone = `[v2:${(await lab.node("n1")).ip.replace(/\d+$/, "99")}:3300]`;
    await images.rbd("n2", "mirror", "pool", "peer", "set", "single", peer?.uuid ?? "", "mon-host", gone);
    // Earlier versions could leave a peer like this, which receives nothing.
    await images.rbd(
      "n2",
      "mirror",
      "pool",
      "peer",
      "set",
      "single",
      peer?.uuid ?? "",
      "direction",
      "tx-only",
    );
    await Promise.all(sites.map((site) => importOtherSite(cluster, site)));
    expect(await images.rbd("n2", "mirror", "pool", "info", "single", "--all")).not.toContain(gone);
    await images.write("n1", "single/log");
    await source.change(["share"]);
    await sh("n1", "microceph snapshot create docs second");
    await images.copied("n1", "single/log");
    await arrived(["share"], fileProperties);
  });

  it("fail a share over after a confirmation, and mirror it again after its removal", async () => {
    const share = "--volume home --subvolume photos";
    const enable = `microceph replication enable cephfs ${share} --remote magical`;
    const create = "microceph share create photos --fs home --no-vip";
    const remove = "microceph share remove photos --delete-files --yes-i-really-mean-it";
    const directory = "volumes/microceph-shares/photos";
    const received = (): Promise<void> =>
      expect
        .poll(() => inHome("n2", `cat ${directory}/.snap/first/*/cat.jpg`), {
          timeout: 90_000,
          interval: 1000,
        })
        .toBe("cat\n");
    await sh("n1", `${create}; microceph snapshot policy remove share:photos`);
    const files = `.${(await sh("n1", "ceph fs subvolume getpath home photos microceph-shares")).trim()}`;
    await inHome("n1", `echo cat >${files}/cat.jpg; sync ${files}/cat.jpg`);
    await sh("n1", `microceph snapshot create photos first; ${enable}`);
    await received();
    await expect
      .poll(async () => (await lab.cephStatus("n1")).mirrors, { timeout: 60_000, interval: 1000 })
      .toContainEqual(expect.objectContaining({ source: `home:/${directory}` }));

    await refused("n2", create, "mirrored from simple. Creating it at this site is a failover");
    expect(await inHome("n2", `ls ${directory}/.snap`)).toBe("first\n");
    expect(await sh("n2", `${create} --yes-i-really-mean-it`)).toContain(files.slice(1));
    expect(await inHome("n2", `cat ${files}/cat.jpg; ls ${directory}/.snap`)).toMatch(
      /^cat\nfirst\nmicroceph-local-changes-/,
    );
    for (const site of sites) {
      const incident = await mirrorIncident(cluster, site, "MIRROR_SPLIT", "the share has failed over");
      expect(JSON.stringify(incident)).toContain("--remote magical");
    }
    await refused("n1", enable, "has failed over to magical");

    const disable = `microceph replication disable cephfs ${share}`;
    await sh("n1", disable);
    await sh("n2", remove);
    await sh("n1", enable);
    await received();
    await sh("n1", `${disable}; ${remove}`);
    // No share has used this copy.
    await sh("n2", remove);
  });

  it("work again when they are disabled and enabled at once", async () => {
    const disable = (resource: string): string =>
      `microceph replication disable rbd ${resource} --yes-i-really-mean-it`;
    const enable = (resource: string): string =>
      `microceph replication enable rbd ${resource} --remote magical`;
    const both = ["again/journal", "again/snapshot"];
    const enableBoth = `${enable("again/journal")}; ${enable("again/snapshot")} --type snapshot --schedule 1h`;
    const working = async (): Promise<void> => {
      for (const image of both) await images.write("n1", image);
      await images.rbd("n1", "mirror", "image", "snapshot", "again/snapshot");
      for (const image of both) await images.copied("n1", image);
    };
    await Promise.all(sites.map((site) => sh(site, "microceph pool create again --pg-num 4")));
    await sh("n1", both.map((image) => `rbd create ${image} --size 4M`).join(";"));
    await sh("n2", "rbd create again/journal --size 4M");
    await refused("n1", enable("again"), "magical has an independent image with the same name");
    await sh("n2", "rbd rm again/journal");
    expect(await sh("n1", enableBoth)).toContain("Mirroring of again/journal with magical is enabled");
    await working();
    await sh("n1", `${both.map(disable).join(";")}; ${enableBoth}`);
    await working();

    // The other site's daemon can stop before it has deleted its copies. They are then removed as the refusal says.
    await sh("n1", `${disable("again")}; ${enableBoth}`).catch(async (error: unknown) => {
      expect(String(error)).toContain("a copy from an earlier mirror");
      const remove = "rbd mirror image promote --force again/$one; rbd rm again/$one";
      await sh("n2", `for one in $(rbd ls again); do ${remove}; done`);
      await sh("n1", enableBoth);
    });
    await working();
    // A copy that was made under the pool's previous mirror UUID fails only when the daemon starts again.
    await sh("n2", "microceph restart rbd-mirror");
    await working();

    await sh("n1", both.map(disable).join(";"));
    await expect.poll(() => sh("n2", "rbd ls again"), { timeout: 60_000, interval: 1000 }).toBe("");
    await sh("n1", disable("again"));
    await refused("n1", disable("again"), "Run `microceph replication list rbd`");
  });

  it("refuse to demote an image that a program has open", async () => {
    const program = `import rados, rbd, subprocess
with rados.Rados(conffile="") as cluster, rbd.Image(cluster.open_ioctx("single"), "db") as image:
    subprocess.run("microceph replication demote rbd --remote magical 2>&1", shell=True)
    image.write(b"still writable", 0)`;
    expect(await lab.run("n1", ["python3", "-c", program], minutes(3))).toContain("are using single/db");
    expect((await images.state("n1", "single/log"))?.[0]).toBe(true);
  });

  it("leave healthy copies alone when their pool is resynchronized", async () => {
    for (const image of ["single/db", "single/log"]) {
      await expect
        .poll(() => images.state("n2", image), { timeout: 120_000, interval: 2000 })
        .toEqual([false, "up+replaying"]);
    }
    const resync = "microceph replication resync rbd single --yes-i-really-mean-it --format json";
    expect(JSON.parse(await sh("n2", resync))).toEqual({ images: [] });
  });

  it("move the schedule with the primary", async () => {
    const schedule = (site: Site) => sh(site, "rbd mirror snapshot schedule ls -R");
    await sh("n1", "microceph replication demote rbd --remote magical");
    await refused("n1", "microceph replication resync rbd single --yes-i-really-mean-it", "the newest data");
    await sh("n2", "microceph replication promote rbd --remote simple");
    expect(await schedule("n2")).toMatch(/db +every 1m/);
    await sh("n2", "microceph replication configure rbd single/db --schedule 1h");
    await sh("n2", "microceph replication demote rbd --remote simple");
    await sh("n1", "microceph replication promote rbd --remote magical");
    expect(await schedule("n1")).toMatch(/db +every 1h\s*$/);
  });

  const inPools = imageKinds.filter((kind) => !["mirrored", "journaled", "secondary"].includes(kind));

  it("copy every kind of image by its journal, and report an image that is created later", async () => {
    await refused(
      "n1",
      "microceph replication enable rbd vms --remote magical",
      "is a clone of templates/template",
    );
    await sh(
      "n1",
      "for pool in templates vms archive; do microceph replication enable rbd $pool --remote magical; done",
    );
    await sh("n1", "rbd create archive/later --size 4M");
    await arrived(inPools, imageProperties);
    await source.change(inPools);
    await arrived(inPools, imageProperties);
    const incident = await mirrorIncident(cluster, "n1", "MIRROR_MISSING", "archive/later");
    await new LabIncidents(cluster).follow("n1", incident);
    await images.write("n1", "archive/later");
    await images.copied("n1", "archive/later");
  });

  it("copy every kind of image by snapshots, including an image that is created later", async () => {
    const enable = (resource: string): string =>
      `microceph replication enable rbd ${resource} ${bySnapshots}`;
    await refused("n1", enable("archive"), "[DATA_LOSS_UNCONFIRMED]");
    await refused("n1", `${enable("templates")} --yes-i-really-mean-it`, "its clone vms/cloned is mirrored");
    await refused("n1", enable("mirrored/secondary"), "is not primary");
    await sh(
      "n1",
      `microceph replication disable rbd vms/cloned --yes-i-really-mean-it
      ${["templates", "vms", "archive"].map((pool) => `${enable(pool)} --yes-i-really-mean-it`).join("\n")}
      ${enable("vms/cloned")}
      ${enable("mirrored/by-snapshots")}
      microceph replication enable rbd mirrored/by-journal --remote magical
      rbd mirror image promote mirrored/secondary
      ${enable("mirrored/secondary")}
      head -c 1M /dev/urandom | rbd import --no-progress - vms/team/later`,
    );
    await arrived(imageKinds, imageProperties);
    await images.copied("n1", "vms/team/later");
    await mirrorsInOrder(cluster, "n1");
  });

  it("complete a forced promotion that is interrupted and takes minutes, after the primary was lost during a copy", async () => {
    const complete = await images.digest("n2", "single/db");
    const before = await destination.fingerprints(imageKinds);
    await sh(
      "n1",
      `rbd resize --no-progress --size 96M single/db
      rbd bench --io-type write --io-size 4M --io-total 96M single/db
      tc qdisc add dev eth0 root tbf rate 16mbit burst 256kb latency 200ms
      rbd mirror image snapshot single/db`,
    );
    await lab.waitFor(
      "a part of the snapshot to arrive",
      async () => /\d+% copied/.test(await images.rbd("n2", "snap", "ls", "--all", "single/db")),
      { ...minutes(1), everyMs: 500 },
    );
    await delay(10_000);
    await lab.cut("n1");
    const promoted = lab.exec(
      "n2",
      "microceph replication promote rbd --remote simple --yes-i-really-mean-it".split(" "),
      minutes(10),
    );
    const promotion = () =>
      lab.processes("n2").find(({ args }) => args.join(" ").includes("image promote single/db"))?.pid;
    const started = (earlier?: number): Promise<number> =>
      lab.waitFor(
        "the promotion of single/db",
        async () => {
          const found = promotion();
          return found === earlier ? undefined : found;
        },
        { ...minutes(4), everyMs: 100 },
      );
    const interrupted = await started();
    await lab.waitFor(
      "the snapshot that Ceph adds before its rollback",
      async () => /non-primary.* :\d{20} /.test(await images.rbd("n2", "snap", "ls", "--all", "single/db")),
      { ...minutes(1), everyMs: 200 },
    );
    process.kill(interrupted, "SIGKILL");
    const pid = await started(interrupted);
    // The stopped process stands for the rollback of a large image.
    process.kill(pid, "SIGSTOP");
    await delay(65_000);
    expect(promotion()).toBe(pid);
    process.kill(pid, "SIGCONT");
    expect(await promoted).toMatchObject({ exitCode: 0 });
    expect(await images.digest("n2", "single/db")).toBe(complete);
    const after = await destination.fingerprints(imageKinds);
    for (const kind of imageKinds) {
      expect([kind, imageProperties(after[kind])]).toEqual([kind, imageProperties(before[kind])]);
      expect([kind, after[kind]?.mirroring]).toEqual([kind, expect.stringContaining("primary")]);
    }
  });

  it("report a lost site, and two primary sites", async () => {
    await mirrorIncident(cluster, "n1", "MIRROR_STALE", "magical");
    await sh("n1", "tc qdisc delete dev eth0 root");
    await lab.heal("n1");
    await mirrorIncident(cluster, "n2", "MIRROR_SPLIT", "simple");
  });
});
