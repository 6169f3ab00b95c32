// An owner follows the advice after ransomware, on one host that is 60 % full. The tests run in order.
import { mkdtemp, rm } from "node:fs/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { SnapshotList } from "#features/storage/snapshots/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { followAdvice } from "#test/lab/support/owner/follow-advice.ts";
import { OwnerCluster, share, target, user } from "#test/lab/support/owner/owner-cluster.ts";

const checksums = "find . -type f -exec sha256sum {} + | sort";
const supplies = { confirms: true, survives: 0 };

labSuite("the advice after ransomware", () => {
  let owner: OwnerCluster;
  let host: BackupHost;
  let rebuilt: Lab | undefined;
  /** Stands for the backup disk, as it was after the slow attack. */
  let carried: string;
  let original: string;

  const snapshots = async (): Promise<SnapshotList["snapshots"]> =>
    ((await owner.lab.get("n1", `/1.0/snapshots/${share}`)) as SnapshotList).snapshots;
  /** A backup also checks the share. */
  const backUp = (): Promise<string> => host.sh("microceph backup run");

  async function untilProtected(command = "true"): Promise<void> {
    const known = (await snapshots()).map(({ name }) => name);
    await host.sh(command);
    const isNew = async (): Promise<boolean> =>
      (await snapshots()).some(({ name, origin }) => origin === "scheduled" && !known.includes(name));
    await owner.lab.waitFor("a scheduled snapshot", isNew, { ...minutes(3), everyMs: 5000 });
    await backUp();
  }

  beforeAll(async () => {
    carried = await mkdtemp("/var/tmp/microceph-backup-test-");
    owner = await OwnerCluster.up("attacks", { disks: { n1: [1536, 1536, 1536] }, fill: 0.38 });
    host = owner.backupHost;
    // The OSDs' own logs take a tenth of disks this small, and the good files must fit twice.
    await host.sh("ceph osd set-backfillfull-ratio 0.94; ceph osd set-nearfull-ratio 0.93");
    await owner.write("wedding", 146);
    await owner.write("letters", 240, 5000);
    await untilProtected(`microceph snapshot policy set ${share} --keep 30min --yes-i-really-mean-it`);
    original = await host.inFiles(share, checksums);
  }, 900_000);
  afterAll(async () => {
    await (rebuilt ?? owner)?.down();
    await rm(carried, { recursive: true, force: true });
  });

  // Advice: SHARE_MASS_CHANGE
  it("brings every file back after a slow attack, with one alert", async () => {
    for (let step = 0; step < 4; step++) {
      await host.inFiles(
        share,
        `for f in $(ls letters/* | tail -n +${60 * step + 1} | head -n 60); do
          dd if=/dev/urandom of=$f bs=5000 count=1 conv=notrunc,fsync status=none; done`,
      );
      await backUp();
    }
    await host.sh(`cp -a ${target.path} ${carried}`);
    await owner.incidents.only("n1", "SHARE_MASS_CHANGE", '"letters"');
    const steps = await followAdvice(owner, supplies);
    expect(steps.map(({ command }) => command?.split(" ")[2])).toEqual(["restore", "release"]);
  }, 600_000);

  it("makes room after a fast attack, and keeps the owner's later work in other folders", async () => {
    await untilProtected();
    await host.inFiles(
      share,
      "for f in wedding/*; do head -c 2M /dev/urandom >$f.locked; sync $f.locked; rm $f; done",
    );
    await owner.smb.write(user, share, "work.txt", "written after the snapshot");
    await host.sh(`microceph snapshot create ${share} after-the-attack`);
    await backUp();
    await owner.incidents.only("n1", "SHARE_MASS_CHANGE", '"wedding"');
    const held = (await snapshots()).find((one) => one.held)?.name;
    expect(await host.refusal(`microceph snapshot purge ${share}`)).toContain(
      `microceph snapshot release share:${share}`,
    );
    const [restore] = await followAdvice(owner, supplies);
    expect(restore?.output).toMatch(/146 files .* in "wedding".*after-the-attack.*--discard wedding --yes/s);
    expect((await snapshots()).map(({ name }) => name)).toContain(held);
    expect(await host.inFiles(share, "cat ../.snap/before-restore-*/*/work.txt")).toBe(
      "written after the snapshot",
    );
  }, 900_000);

  it("leads to the held copy after the cluster is lost", async () => {
    await owner.down();
    rebuilt = await Lab.up("attacks", { nodes: 1 });
    host = new BackupHost(rebuilt, "n1");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,3G,3");
    const output = await host.sh(`microceph backup restore --from ${carried}/backup --data-only`);
    process.stdout.write(output);
    const [, command = "false"] = /"letters".*To restore the held copy .*?`(.+?)`/.exec(output) ?? [];
    await host.sh(command);
    expect(await host.inFiles(share, `cd restored-*; ${checksums}`)).toBe(original);
    await host.attachDisk("2G");
    await host.sh(`cp -a ${carried}/backup /mnt/usb; microceph backup target add usb ${target.path}`);
    expect(await host.sh("microceph backup list")).toContain(`held for share:${share}`);
  }, 600_000);
});
