// A cluster whose only OSD is encrypted loses its host, and comes back from its disks and its `cluster.backup`. Lab hosts
// have no device mapper, so this runs on a real kernel with real dm-crypt.
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { VirtualMachine } from "./support/virtual-machine.ts";
import { vmSuite } from "./support/vm-suite.ts";

const root = resolve(import.meta.dirname, "../..");
const marker = "what must not be lost";
const conf = "-c /var/lib/microceph/conf/ceph.conf";
const disks = ["state", "data", "db"];

vmSuite("a cluster whose disks are all encrypted", () => {
  let dir = "";
  let vm: VirtualMachine;

  const microceph = (args: string): Promise<string> =>
    vm.ok(`MICROCEPH_PASSPHRASE='correct horse battery' ${root}/bin/microceph ${args}`, 1_800_000);
  const rados = (args: string): Promise<string> => vm.ok(`timeout 600 rados ${conf} -p vault ${args}`);

  /** Boots the machine, and starts microcephd with the state directory of this installation. */
  async function start(installation: string): Promise<void> {
    const images = disks.map((name) => join(dir, `${name}.img`));
    vm = new VirtualMachine({ name: "v1", dir, disks: images, hasInstructionClock: true });
    await vm.boot();
    await vm.ok(`set -e
      blkid /dev/vda || mkfs.ext4 -q /dev/vda
      mount /dev/vda /mnt; mkdir -p /mnt/${installation}; mount --bind /mnt/${installation} /var/lib/microceph
      ip link add eth0 type dummy; ip addr add 10.9.0.1/24 dev eth0; ip link set eth0 up
      (${root}/bin/microcephd --lease-ttl 60 --extra-ceph-config ${root}/scripts/vm/ceph-extra.conf >>/mnt/daemon.log 2>&1 &)
      until ${root}/bin/microceph mesh status >/dev/null 2>&1; do sleep 1; done`);
  }

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "vm-"));
    for (const name of disks) {
      writeFileSync(join(dir, `${name}.img`), "");
      truncateSync(join(dir, `${name}.img`), 3 * 2 ** 30);
    }
    await start("first");
    await microceph("cluster bootstrap");
    await microceph("disk add --encrypt /dev/vdb --db-device /dev/vdc --db-encrypt");
    const commands = [
      "config set global mon_allow_pool_size_one true",
      "osd pool create vault 8",
      "osd pool set vault size 1 --yes-i-really-mean-it",
    ];
    await vm.ok(`printf '${commands.join("\\n")}\\n' | ceph ${conf}; printf '${marker}' >/tmp/marker`);
    await rados("put note /tmp/marker");
    await microceph("cluster backup /mnt/cluster.backup");
    await vm.ok("sync");
    await vm.powerOff();
  }, 1_800_000);
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail")
      process.stderr.write((await vm.run("tail -n 30 /mnt/daemon.log")).output);
  });
  afterAll(async () => {
    await vm?.powerOff();
    rmSync(dir, { recursive: true, force: true });
  });

  it("has its OSD adopted by a reinstalled host, with the keys in the backup", async () => {
    await start("second");
    await microceph("cluster restore /mnt/cluster.backup");
    expect(await microceph("disk adopt --without-monitors --format json")).toContain('"Success"');
  });

  it("serves its data again after the monitors are rebuilt, even if the OSD was locked meanwhile", {
    timeout: 2_400_000,
  }, async () => {
    await vm.ok("for name in /dev/mapper/luksosd*; do cryptsetup close $name; done");
    await microceph("disk adopt --without-monitors");
    const rebuild = "cluster recover --monitors-from-osds";
    // The command is refused until the daemon has tried to reach the monitors.
    await vm.ok(
      `until ${root}/bin/microceph ${rebuild} --dry-run 2>&1 | grep -q 'build one monitor'; do sleep 5; done`,
    );
    await microceph(`${rebuild} --yes-i-really-mean-it`);
    expect(await rados("get note -")).toBe(marker);
    // The monitors must have the disks' keys again, or the OSD would stay locked after the next boot.
    expect(await vm.ok(`ceph ${conf} config-key ls`)).toContain("dm-crypt/osd/");
  });
});
