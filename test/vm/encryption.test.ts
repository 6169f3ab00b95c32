// What needs a device mapper, which lab hosts lack: encrypted OSDs, made by the product on a real kernel and real
// dm-crypt, over a power cut. And the disks as udev, LVM and multipath name them. The tests run in order. The daemons'
// users do not exist at first, so the OSD starts as root, as it did in earlier versions.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { VirtualMachine } from "./support/virtual-machine.ts";
import { vmSuite } from "./support/vm-suite.ts";

const root = resolve(import.meta.dirname, "../..");
const marker = "a text that must not be readable on the disk";
const gib = 2 ** 30;
const createUsers = `systemd-sysusers ${root}/packaging/deb/microceph.sysusers`;
const chance = "cccccccc-bbbb-4ccc-8ddd-eeeeeeeeeeee";

vmSuite("encrypted OSDs in a virtual machine", () => {
  let dir = "";
  let vm: VirtualMachine;
  /** The key of the OSD as the monitors have it; each look costs a start of `ceph`, which here takes long. */
  let secret = "";

  /** A machine with the same disks, up to a daemon that answers. */
  async function start(...setUp: string[]): Promise<void> {
    const image = (name: string): string => join(dir, `${name}.img`);
    // One disk on two paths, as multipath has it.
    const paths = ["a", "b"].flatMap((path) => [
      ...[
        "-drive",
        `file=${image("twice")},format=raw,if=none,id=twice${path},file.locking=off,cache=unsafe`,
      ],
      "-device",
      `scsi-hd,bus=scsi0.0,drive=twice${path},share-rw=on,serial=TWICE,wwn=0x5000c50015ea71ad`,
    ]);
    vm = new VirtualMachine({
      ...{ name: "v1", dir, disks: ["state", "secret", "volume"].map(image) },
      // On a busy host, the daemon's requests would otherwise time out and be repeated until nothing else runs.
      hasInstructionClock: true,
      extra: ["-device", "virtio-scsi-pci,id=scsi0", ...paths],
    });
    await vm.boot();
    await vm.ok(
      [
        ...setUp,
        "blkid /dev/vda || mkfs.ext4 -q /dev/vda",
        "mount /dev/vda /var/lib/microceph",
        "ip link add eth0 type dummy && ip addr add 10.9.0.1/24 dev eth0 && ip link set eth0 up",
        "/lib/systemd/systemd-udevd --daemon && udevadm trigger && udevadm settle",
        `(${root}/bin/microcephd --lease-ttl 60 --extra-ceph-config ${root}/scripts/vm/ceph-extra.conf >>/var/lib/microceph/daemon.log 2>&1 &)`,
        `until ${root}/bin/microceph mesh status >/dev/null 2>&1; do sleep 1; done`,
      ].join("\n"),
    );
  }

  /** Repeats a question until it is answered in time. Any other error fails the test. */
  async function patiently(args: string): Promise<string> {
    for (;;) {
      const { code, output } = await vm.run(`${root}/bin/microceph ${args}`);
      if (code === 0) return output;
      if (!output.includes("[DEADLINE_EXCEEDED]")) throw new Error(`microceph ${args}: ${output}`);
    }
  }
  /** The first listing in which every disk has answered. */
  async function diskLists(): Promise<DiskLists> {
    for (;;) {
      const output = await patiently("disk list --json");
      if (!output.includes("cannot be read yet")) return JSON.parse(output) as DiskLists;
    }
  }
  const microceph = (args: string): Promise<string> => vm.ok(`${root}/bin/microceph ${args}`);
  const ceph = (args: string): Promise<string> =>
    vm.ok(`ceph -c /var/lib/microceph/conf/ceph.conf --connect-timeout 60 ${args}`);
  const rados = (args: string): Promise<string> =>
    vm.ok(`timeout 240 rados -c /var/lib/microceph/conf/ceph.conf -p vault ${args}`);
  const osdUser = async (): Promise<string> =>
    (await vm.ok("ps -o user:32= -p $(cat /var/lib/microceph/run/osd.1.pid)")).trim();
  const key = async (): Promise<string> => {
    const uuid = (await vm.ok("cat /var/lib/microceph/data/osd/ceph-1/fsid")).trim();
    return (await ceph(`config-key get dm-crypt/osd/${uuid}/luks`)).trim();
  };
  const opensWith = async (secret: string): Promise<boolean> =>
    (await vm.run(`printf %s '${secret}' | cryptsetup open --test-passphrase --key-file - /dev/vdb`)).code ===
    0;

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "vm-"));
    for (const name of ["state", "secret", "volume", "twice"]) {
      writeFileSync(join(dir, `${name}.img`), "");
      truncateSync(join(dir, `${name}.img`), 3 * gib);
    }
    await start();
    await microceph("cluster bootstrap");
  });
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    // Vitest prints the errors only after the last test, which can be many minutes later.
    for (const { message } of task.result.errors ?? []) process.stderr.write(`${message}\n`);
    const logs = "daemon.log logs/ceph-osd.1.log supervisors/*/{log,root-reason}";
    process.stderr.write((await vm.run(`cd /var/lib/microceph; tail -n 15 ${logs}`)).output);
  });
  afterAll(async () => {
    await vm?.powerOff();
    rmSync(dir, { recursive: true, force: true });
  });

  it("names disks as udev does, and says what LVM and multipath hold", async () => {
    await vm.ok(
      "pvcreate -qq /dev/vdc && vgcreate -qq shelf /dev/vdc && lvcreate -qq -an -Zn -L 100M -n book shelf",
    );
    // Multipath takes up only what it was told of once.
    await vm.ok(
      "vgchange -qq -ay shelf && multipath -a /dev/sda; multipath -v0; udevadm settle; test -e /dev/mapper/shelf-book",
    );
    const list = await diskLists();
    // LVM leaves its metadata on the disk, which the next test needs empty.
    await vm.ok(
      "vgremove -qq -f shelf && pvremove -qq /dev/vdc && dd if=/dev/zero of=/dev/vdc bs=1M count=2 conv=fsync",
    );
    // Of a disk on two paths only the whole is offered.
    const available = [...list.AvailableDisks.map(({ Path }) => Path)];
    expect(available.sort(), JSON.stringify(list)).toEqual([
      expect.stringMatching(/^\/dev\/(?:mapper\/mpath|disk\/by-id\/(?:dm-|wwn-|scsi-))/),
      "/dev/disk/by-id/virtio-secret",
    ]);
    const reasons = JSON.stringify(list.UnavailableDisks);
    expect(reasons).toMatch(/LVM|shelf-book/);
    expect(reasons).toMatch(/multipath/i);
  });

  it("are made, with the key in the monitors' store only", async () => {
    expect(await patiently("disk encryption-support")).toBe("supported\n");
    await microceph("disk add --encrypt /dev/disk/by-id/virtio-secret --db-device /dev/vdc");
    expect(await vm.ok("readlink /var/lib/microceph/data/osd/ceph-1/block")).toBe("/dev/mapper/luksosd-1\n");
    await vm.ok("cryptsetup isLuks /dev/vdb && cryptsetup isLuks /dev/vdc");
    secret = await key();
    expect(secret).toHaveLength(128);
    expect(await opensWith(secret)).toBe(true);
    // Nowhere in the node's own files but the monitor's database, which is the store.
    const leaked = await vm.run(
      `grep -rlF '${secret}' /var/lib/microceph --exclude-dir=mon --exclude-dir=etcd /etc /proc/[0-9]*/cmdline`,
    );
    expect(leaked.output.split("\n").filter((line) => line.startsWith("/var/lib/microceph"))).toEqual([]);
    const listed = await diskLists();
    expect(listed.ConfiguredDisks.map(({ path }) => path)).toEqual(["/dev/disk/by-id/virtio-secret"]);
  });

  it("move from root to the unprivileged user at a restart, with their data", async () => {
    // One `ceph` for all of them: here its start takes longer than they do.
    const commands = [
      "config set global mon_allow_pool_size_one true",
      "osd pool create vault 8",
      "osd pool set vault size 1 --yes-i-really-mean-it",
    ];
    await vm.ok(
      `printf '${commands.join("\\n")}\\n' | ceph -c /var/lib/microceph/conf/ceph.conf --connect-timeout 60`,
    );
    await vm.ok(`printf '${marker}' >/tmp/marker`);
    await rados("put note /tmp/marker");
    expect(await osdUser()).toBe("root");
    await vm.ok(createUsers);
    await microceph("disk restart osd.1");
    expect(await osdUser()).toBe("microceph-daemon");
    expect(await rados("get note -")).toBe(marker);
  });

  it("keep their mappings when udev resets the nodes, which stay closed to their user", async () => {
    await vm.ok("udevadm trigger --action=change --subsystem-match=block && udevadm settle");
    const asUser = "setpriv --reuid microceph-daemon --regid microceph-daemon --clear-groups";
    const inOsd = "nsenter --mount --target $(cat /var/lib/microceph/run/osd.1.pid)";
    const writable = `${asUser} find -L /var/lib/microceph/data/osd/ceph-1/block{,.db} /dev/vd? -writable -printf '%f\\n'`;
    expect(await vm.ok(`${inOsd} ${writable}`)).toBe("block\nblock.db\n");
    expect(await vm.ok(writable)).toBe("");
    await rados("put later /tmp/marker");
  });

  it("keep what is written unreadable on the disk, also after the power is cut", async () => {
    // An earlier version left the header's UUID to chance.
    await vm.ok(`cryptsetup luksUUID --batch-mode --uuid ${chance} /dev/vdb`);
    await vm.ok("sync");
    await vm.powerOff();
    const disk = join(dir, "secret.img");
    for (const text of [marker, "bluestore block device"]) {
      expect(() => execFileSync("grep", ["-aqF", text, disk]), `"${text}" on the raw disk`).toThrow();
    }
  });

  it("are unlocked at the next start, with what was written", async () => {
    await start(createUsers);
    await vm.ok(`${root}/bin/microceph waitready --timeout 240`);
    expect(await rados("get later -")).toBe(marker);
    expect(await osdUser()).toBe("microceph-daemon");
    // By it the disk is known when it is to be erased.
    const parts = await vm.ok("cat /var/lib/microceph/data/osd/ceph-1/parts.json");
    expect(JSON.parse(parts)).toMatchObject({ luks: { osd: chance } });
  });

  it("get another key while they run, and the old one opens nothing", async () => {
    const before = secret;
    await microceph("disk rotate-key osd.1");
    secret = await key();
    expect(secret).not.toBe(before);
    expect(await opensWith(secret)).toBe(true);
    expect(await opensWith(before)).toBe(false);
    await vm.ok("cryptsetup status luksosd-1 | grep -q 'is active'");
    expect(await rados("get note -")).toBe(marker);
  });

  it("report to Ceph that they cannot read SMART data, and log no error for it", async () => {
    expect(await ceph("tell osd.1 smart")).toContain("smartctl failed");
    const logs = "logs/ceph-osd.1.log logs/ceph.cluster.log supervisors/osd.1/log";
    expect((await vm.run(`cd /var/lib/microceph; grep -shE 'smartctl|sudo' ${logs}`)).output).toBe("");
  });

  it("stay encrypted, with their DB on its own encrypted device, when their disk is replaced", async () => {
    await microceph("disk replace osd.1 /dev/vdb --force --yes-i-really-mean-it");
    expect(await opensWith(secret)).toBe(false);
    secret = await key();
    expect(await opensWith(secret)).toBe(true);
    await vm.ok("cryptsetup isLuks /dev/vdc");
    expect(await vm.ok("readlink /var/lib/microceph/data/osd/ceph-1/block.db")).toMatch(/^\/dev\/mapper\//);
    expect((await diskLists()).ConfiguredDisks).toMatchObject([{ encrypted: true }]);
  });

  it("pass their encryption on to a disk that is added without an option", async () => {
    const disk = (
      await vm.ok("truncate -s 1G /var/lib/microceph/next; losetup -f --show /var/lib/microceph/next")
    ).trim();
    await microceph(`disk add ${disk}`);
    await vm.ok(`cryptsetup isLuks ${disk}`);
    await microceph("disk remove osd.2 --bypass-safety-checks");
  });

  it("leave nothing that a key would open when they are removed", async () => {
    expect(await microceph("disk remove osd.1 --bypass-safety-checks")).toContain("Removed osd.1\n");
    expect(await opensWith(secret)).toBe(false);
    expect((await vm.run("cryptsetup isLuks /dev/vdb")).code).not.toBe(0);
    expect((await vm.run("test -e /dev/mapper/luksosd-1")).code).not.toBe(0);
    expect((await diskLists()).ConfiguredDisks).toEqual([]);
    const named = expect.objectContaining({ Path: "/dev/disk/by-id/virtio-secret" });
    // udev names it anew after its content has changed.
    await expect
      .poll(diskLists, { timeout: 600_000 })
      .toMatchObject({ AvailableDisks: expect.arrayContaining([named]) });
  });
});

interface DiskLists {
  readonly ConfiguredDisks: readonly { readonly path: string }[];
  readonly AvailableDisks: readonly { readonly Path: string }[];
  readonly UnavailableDisks: readonly unknown[];
}
