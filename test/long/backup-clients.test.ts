// A client's key must not reach a share because the client was connected before the share was restored.
import { afterAll, beforeAll, expect, it } from "vitest";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { connect } from "#test/lab/support/connected-client.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

const confirm = "--yes-i-really-mean-it";

rootSuite("a client that is connected before the shares are restored", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  const connectTv = () => connect(new LabCluster(lab), "n1", "linux", "tv", "--folder", "tv");

  beforeAll(async () => {
    lab = await Lab.up("clients", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.attachDisk("100M");
    await host.sh(`microceph cluster bootstrap; microceph disk add loop,2G,1; microceph waitready --storage
      microceph share create photos
      microceph backup target add usb /mnt/usb/backup; microceph backup target set usb --every off --verify-every off`);
    await host.useCheapKey("/mnt/usb/backup");
    await host.sh(`microceph backup run; microceph share remove photos
      microceph fs remove shares ${confirm}; microceph fs create shares`);
  }, 600_000);
  afterAll(() => lab?.down());

  it("prevents the restore of a share if its key has the whole file system", async () => {
    expect((await connectTv()).confined).not.toBe(true);
    expect(await host.refusal("microceph backup restore photos")).toMatch(/connect linux tv --narrow/);
    expect(await host.json("share list")).toEqual([]);
  });

  it("gets a confined key once the restore of the file system has begun", async () => {
    await host.sh("microceph connect remove tv; microceph backup restore fs:shares");
    const { confined, caps } = await connectTv();
    expect([confined, caps.osd]).toEqual([true, expect.stringContaining("namespace=folder.tv")]);
    expect(await host.sh("microceph backup restore photos")).not.toContain("Ceph keys");
    expect(await host.json("share list")).toMatchObject([{ name: "photos" }]);
  });
});
