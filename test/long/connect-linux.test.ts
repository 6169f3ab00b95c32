// The block of `microceph connect linux`, pasted into a stock Debian 13 machine with its own kernel and systemd.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { kernelSuite } from "#test/lab/support/kernel-lab.ts";
import { Lab } from "#test/lab/support/lab.ts";

const device = "/dev/rbd/images/laptop";
const { deadlineMs } = minutes(5);

kernelSuite("the setup block for Linux", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let client: DebianMachine;
  let block = "";
  /** Types the text into an interactive shell, which must still be open afterwards. */
  const paste = (text: string): Promise<string> =>
    client.ok(`bash --norc -i 2>&1 <<'TYPED'\n${text}echo "status=$?"\nTYPED`, deadlineMs);

  beforeAll(async () => {
    lab = await Lab.up("connect-linux", { nodes: 1 });
    cluster = new LabCluster(lab);
    const booting = lab.client();
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,1");
    await cluster.run("n1", "waitready", "--storage");
    block = await cluster.run("n1", "connect", "linux", "laptop");
    client = await booting;
  });
  afterAll(() => lab?.down());

  it("changes nothing if the mount point has files, and leaves the shell open", async () => {
    await client.ok("mkdir -p /mnt/files && touch /mnt/files/mine");
    expect(await paste(block)).toMatch(/^Error: \/mnt\/files is in use.*^status=1$/ms);
    await client.ok("! ls /etc/ceph/laptop* && rm /mnt/files/mine");
  });

  it("mounts and maps once when pasted twice, beside the configuration of another cluster", async () => {
    const other = "[global]\nfsid = 00000000-0000-4000-8000-000000000000\n";
    await client.ok(`printf '${other}' >/etc/ceph/ceph.conf`);
    expect(await paste(block)).toMatch(/^status=0$/m);
    expect(await paste(block)).toMatch(/^status=0$/m);
    expect(await client.ok("ls /sys/bus/rbd/devices; grep -c ' ceph ' /proc/mounts")).toBe("0\n1\n");
    expect(await client.ok("cat /etc/ceph/ceph.conf")).toBe(other);
  });

  it("brings the files and the disk back after a reboot", async () => {
    await client.ok(
      `set -e; echo shared >/mnt/files/note; mkfs.ext4 -q ${device}; mkdir /srv/disk
       unit=$(basename /etc/systemd/system/microceph-laptop-*.service)
       echo "${device} /srv/disk ext4 nofail,_netdev,x-systemd.automount,x-systemd.requires=$unit 0 0" >>/etc/fstab
       mount /srv/disk; echo own >/srv/disk/note`,
      deadlineMs,
    );
    await client.reboot();
    await expect
      .poll(async () => (await client.run("cat /mnt/files/note /srv/disk/note")).output, {
        timeout: deadlineMs,
        interval: 1_000,
      })
      .toBe("shared\nown\n");
  });

  it("is undone before the key is revoked", async () => {
    expect((await cluster.cli("n1", "connect", "remove", "laptop")).stderr).toContain("[CLIENT_CONNECTED]");
    const undo = await cluster.run("n1", "connect", "remove", "laptop", "--dry-run");
    expect(await paste(undo)).toMatch(/^Error: Unmount \/dev\/rbd.*^status=1$/ms);
    await client.ok("umount /srv/disk");
    expect(await paste(undo)).toMatch(/^status=0$/m);
    const leftovers =
      "find /etc/ceph /etc/systemd/system /sys/bus/rbd/devices | grep -E 'laptop|mnt-files|devices/'";
    expect((await client.run(`${leftovers}; grep /mnt/files /proc/mounts`)).output).toBe("");
    await cluster.run("n1", "connect", "remove", "laptop");
  });
});
