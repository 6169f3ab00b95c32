// The owner of a single virtual machine enlarges its disks three times. The tests run in order.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";
import { resizeDisk, setDiskKind } from "#test/lab/support/resize-disk.ts";

const slowly = { ...minutes(3), everyMs: 2000 };
const data = "/var/lib/microceph/sample";

interface Usage {
  readonly nodes: readonly { readonly kb_avail: number; readonly crush_weight: number }[];
}

rootSuite("enlarged disks", "block devices", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let disks: string[] = [];
  let restoreKinds: (() => void)[] = [];

  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(6));
  const enlarge = (gib: number): void => {
    for (const disk of disks) resizeDisk(disk, gib * 2 ** 30);
  };
  const restart = async (what: "all" | "daemon"): Promise<void> => {
    await lab.kill("n1", what);
    await lab.start("n1");
  };
  const doctorSays = (pattern: RegExp): Promise<string> =>
    lab.waitFor(
      `doctor to say ${pattern}`,
      async (note) => {
        const text = (await cluster.cli("n1", "doctor")).stdout.replace(/\s+/g, " ");
        note(text);
        return pattern.test(text) && text;
      },
      slowly,
    );

  async function expectSizes(freeGib: number, weightGib: number): Promise<void> {
    await cluster.waitForCeph(
      "n1",
      `${freeGib} GiB to be free on each OSD`,
      async (query) =>
        (await query<Usage>("osd", "df")).nodes.every(
          (osd) =>
            Math.round(osd.kb_avail / 2 ** 20) === freeGib &&
            Math.round(osd.crush_weight * 1024) === weightGib,
        ),
      minutes(6),
    );
    await sh(`rados -p data put later ${data}; rados -p data get first - | cmp - ${data}`);
  }

  beforeAll(async () => {
    // Version 0.2.0 counts the added space as used.
    useVersion("6fb8956");
    lab = await Lab.up("enlarged", { nodes: 1, admission: "closed" });
    cluster = new LabCluster(lab);
    disks = await lab.disk("n1", "2G", 3);
    restoreKinds = disks.map((disk, index) => setDiskKind(disk, index === 2 ? "ssd" : "hdd"));
    await sh(`microceph cluster bootstrap; for disk in ${disks.join(" ")}; do microceph disk add $disk; done
      ceph osd pool create data 8 --autoscale-mode off; ceph osd pool application enable data test
      head -c 20M /dev/urandom >${data}; rados -p data put first ${data}`);
  });
  afterAll(async () => {
    for (const restore of restoreKinds) restore();
    await lab?.down();
    useVersion("current");
  });

  it("are explained and freed after an earlier version has counted their space as used", async () => {
    // The SSD is stopped cleanly. After a kill, it would find the added space by itself.
    await sh("microceph disk stop 3; rm /var/lib/microceph/data/osd/ceph-3/stopped");
    enlarge(50);
    await restart("all");
    await doctorSays(/96\.\d % full/);
    useVersion("current");
    await restart("daemon");
    const report = await doctorSays(/only because disks were enlarged.*microceph disk grow 1 2 3/);
    expect(report).not.toContain("too small");
    await sh("microceph disk grow 1 2 3 --yes");
    await expectSizes(50, 50);
  });

  it("grow without a reboot, also if microcephd is killed during a restart", async () => {
    enlarge(110);
    expect(await sh("microceph disk grow 1 2 3 --dry-run")).toContain("one at a time: osd.1, osd.2, osd.3");
    const before = cluster.daemons("n1").get("osd.2");
    await lab.api("n1", "POST", "/1.0/disks/grow", { osds: [1, 2, 3], consent: true });
    await lab.waitFor("osd.2 to stop", async () => cluster.daemons("n1").get("osd.2") !== before, minutes(3));
    await restart("daemon");
    await expectSizes(110, 110);
  });

  it("have free space after a reboot, and keep their weights", async () => {
    enlarge(200);
    await restart("all");
    await expectSizes(200, 110);
    await doctorSays(/does not count.*microceph disk grow 1 2 3/);
    await lab.kill("n1", "all");
    await sh(
      "for osd in /var/lib/microceph/data/osd/*; do ceph-bluestore-tool fsck --deep 1 --path $osd; done",
    );
  });
});
