// An image that a stock Debian 13 machine maps is mirrored, and the sites switch over and back while the machine writes.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Connection } from "#features/access/connect/contract.ts";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { LabIncidents } from "#test/lab/support/incidents.ts";
import { kernelSuite } from "#test/lab/support/kernel-lab.ts";
import { KernelWorkload } from "#test/lab/support/kernel-workload.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import type { ManualLab } from "#test/lab/support/manual-lab.ts";
import {
  importOtherSite,
  MirroredImages,
  mirrorIncident,
  mirrorsInOrder,
  type Site,
  siteNames,
  sites,
  twoSites,
} from "#test/lab/support/two-sites.ts";

const image = "images/laptop";

kernelSuite("two sites and a client with a stock kernel", () => {
  let made: ManualLab | undefined;
  let lab: Lab;
  let cluster: LabCluster;
  let images: MirroredImages;
  let client: DebianMachine;
  let first: KernelWorkload;

  const sh = (site: Site, script: string): Promise<string> =>
    lab.run(site, ["sh", "-ec", script], minutes(5));
  const refused = async (site: Site, line: string, text: string): Promise<void> => {
    const { exitCode, stderr } = await cluster.cli(site, ...line.split(" "));
    expect([exitCode, stderr]).toEqual([4, expect.stringContaining(text)]);
  };
  /** Runs the setup script of `connect`, and returns the device of the image. */
  const map = async (site: Site, options = ""): Promise<string> => {
    const line = `microceph connect linux ${siteNames[site]} --pool images --image laptop ${options} --format json`;
    const { script } = JSON.parse(await sh(site, line)) as Connection;
    const devices = async (): Promise<string[]> => (await client.ok("ls /dev")).match(/^rbd\d+$/gm) ?? [];
    const before = await devices();
    const output = await client.ok(script.join("\n"), minutes(10).deadlineMs);
    // The service still counts as active after the image was unmapped by hand.
    await client.ok(`systemctl restart ${/microceph-\S+\.service/.exec(output)?.[0]}`, minutes(3).deadlineMs);
    return `/dev/${(await devices()).find((name) => !before.includes(name))}`;
  };
  const write = async (name: string): Promise<KernelWorkload> => {
    const workload = new KernelWorkload(client, { [name]: `/mnt/${name}` });
    await workload.start();
    return workload;
  };

  beforeAll(async () => {
    made = await twoSites("kernel-mirror", "loop,1G,2");
    ({ lab, cluster } = made);
    images = new MirroredImages(cluster);
    [client] = await Promise.all([
      lab.client(),
      ...sites.map(async (site) => {
        await sh(site, "microceph pool create images --size 2");
        await importOtherSite(cluster, site);
      }),
    ]);
    const device = await map("n1", "--size 128MiB");
    await client.ok(`mkfs.ext4 -q ${device} && mount ${device} /mnt`);
    first = await write("first");
  }, minutes(20).deadlineMs);
  afterAll(() => made?.end());

  it("refuses journal mode for a mapped image, and names the command that works", async () => {
    for (const resource of [image, "images"])
      await refused(
        "n1",
        `replication enable rbd ${resource} --remote magical`,
        "--type snapshot --schedule",
      );
    expect(await images.rbd("n1", "info", image)).not.toContain("journaling");
  });

  it("reports an image that is mapped after its pool was mirrored in journal mode", async () => {
    await sh("n1", "microceph replication enable rbd images --remote magical --skip-auto-enable");
    // Earlier versions stored no such note.
    await sh("n1", "rados -p images rmomapkey rbd_info metadata_microceph.mirror.manual");
    const { action } = await mirrorIncident(cluster, "n1", "MIRROR_MISSING", image);
    expect(action.command).toContain("--type snapshot");
  });

  it("repairs an image that an earlier version has put into journal mode, while the client writes", async () => {
    await sh("n1", `rbd info ${image} | grep -q journaling || rbd feature enable ${image} journaling`);
    const incident = await mirrorIncident(cluster, "n1", "MIRROR_INCOMPLETE", "lacks the writes");
    expect((await lab.cephStatus("n1")).mirrors).toMatchObject([{ source: "images", copied_at: null }]);
    await mirrorIncident(cluster, "n2", "MIRROR_INCOMPLETE", "lacks the writes");
    await new LabIncidents(cluster).follow("n1", incident);
    await sh("n1", `microceph replication configure rbd ${image} --schedule 1m`);
    await first.progress();
    await mirrorsInOrder(cluster, "n1");
  });

  it("switches over without losing a write, once the client has unmapped the image", async () => {
    const demote = "replication demote rbd --remote magical";
    await refused("n1", demote, "Unmount and unmap");
    await first.progress();
    await first.stop();
    await client.ok("device=$(findmnt -no SOURCE /mnt) && umount /mnt && rbd unmap $device");
    await sh("n1", `microceph ${demote}`);
    await sh("n2", "microceph replication promote rbd --remote simple");
    await client.ok(`mount ${await map("n2")} /mnt`);
    await first.verify();
  });

  it("switches back after that site is lost, with everything that was written before the announced time", async () => {
    const second = await write("second");
    const announced = async (site: Site): Promise<number> =>
      Date.parse((await lab.cephStatus(site)).mirrors?.[0]?.copied_at ?? "");
    /** How many rounds had been acknowledged by each time. */
    const samples: { at: number; rounds: number }[] = [];
    const sample = async (): Promise<number> => {
      const rounds = Number(await client.ok("wc -l </run/second.log"));
      samples.push({ at: Date.now(), rounds });
      return rounds;
    };
    await sample();
    const startedAt = Date.now();
    await lab.waitFor(
      "a scheduled snapshot with the new writes to be announced at both sites",
      async () => {
        await sample();
        return (await announced("n2")) > startedAt && (await announced("n1")) > startedAt;
      },
      { ...minutes(4), everyMs: 2000 },
    );
    await second.progress();
    const copiedAt = Math.max(await announced("n1"), await announced("n2"));
    const written = await sample();
    await lab.cut("n2");
    await lab.kill("n2", "all");
    await sh("n1", "microceph replication promote rbd --remote magical --yes-i-really-mean-it");

    // The writer hangs on the lost site, so a second mount hides its mount.
    await client.ok(`mount ${await map("n1")} /mnt`);
    await first.verify();
    const kept = Number(await client.ok("ls /mnt/second/files | grep -cv new"));
    const promised = samples.findLast(({ at }) => at <= copiedAt)?.rounds ?? Number.POSITIVE_INFINITY;
    process.stdout.write(`Rounds: ${written} written, ${promised} before the announced time, ${kept} kept\n`);
    expect(kept).toBeGreaterThanOrEqual(promised);
    await client.ok(`rm -f /mnt/second/files/new; python3 /root/kernel-writer.py verify /mnt/second ${kept}`);
    await (await write("third")).stop();
  });
});
