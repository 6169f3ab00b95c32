// The host's time zone changes while microcephd runs.
import { afterAll, expect, it } from "vitest";
import type { BackupTarget } from "#features/protection/backup/contract.ts";
import type { SnapshotList } from "#features/storage/snapshots/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

rootSuite("a new time zone of the host", "mounts", () => {
  let lab: Lab;
  afterAll(() => lab?.down());

  it("moves the backups' time, and leaves the times of snapshots true", async () => {
    lab = await Lab.up("time-zone", { nodes: 1 });
    const host = new BackupHost(lab, "n1");
    await host.attachDisk("100M");
    await host.sh(`microceph cluster bootstrap; microceph disk add loop,2G,1; microceph waitready --storage
      microceph pool create vms --pg-num 4; rbd create --size 4M vms/disk
      microceph backup target add usb /mnt/usb/backup; microceph backup target set usb --every off`);
    const offset = async (): Promise<number | undefined> =>
      (await host.json<BackupTarget[]>("backup target list"))[0]?.utc_offset_minutes;
    expect(await offset()).toBe(0);

    // All labs share one /etc, so this host gets a copy.
    await host.sh(
      "cp -a /etc /run/etc; ln -sf /usr/share/zoneinfo/Asia/Kolkata /run/etc/localtime; mount --bind /run/etc /etc",
    );
    expect(await offset()).toBe(330);
    const before = Date.now() - 1000;
    await host.sh("microceph snapshot create image:vms/disk");
    const [{ name = "", created_at: createdAt = "" } = {}] = (
      await host.json<SnapshotList>("snapshot list image:vms/disk")
    ).snapshots;
    expect(Date.parse(createdAt)).toSatisfy((time: number) => time >= before && time <= Date.now());
    const named = Date.parse(name.replace(/^manual-(.{10})-(..)_(..)_(..)$/, "$1T$2:$3:$4+05:30"));
    expect(named).toSatisfy((time: number) => time >= before && time <= Date.now());
  });
});
