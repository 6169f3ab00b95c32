// An OSD on a LUKS mapping that another tool opens, on a real kernel and real dm-crypt. The tests run in order.
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { VirtualMachine } from "./support/virtual-machine.ts";
import { vmSuite } from "./support/vm-suite.ts";

const root = resolve(import.meta.dirname, "../..");
const state = "/var/lib/microceph";
const cli = `${root}/bin/microceph`;
const cryptsetup = (words: string): string => `printf secret | cryptsetup --key-file - ${words}`;
const format = (device: string): string =>
  cryptsetup(`luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 ${device}`);
const osdState = `ceph --admin-daemon ${state}/run/ceph-osd.1.asok status`;

vmSuite("a LUKS mapping of another tool", () => {
  let dir = "";
  let vm: VirtualMachine;

  async function start(): Promise<void> {
    const disks = ["state", "first", "second"].map((name) => join(dir, `${name}.img`));
    vm = new VirtualMachine({ name: "v1", dir, disks, hasInstructionClock: true });
    await vm.boot();
    await vm.ok(
      [
        `systemd-sysusers ${root}/packaging/deb/microceph.sysusers`,
        "blkid /dev/vda || mkfs.ext4 -q /dev/vda",
        `mount /dev/vda ${state}`,
        "ip link add eth0 type dummy && ip addr add 10.9.0.1/24 dev eth0 && ip link set eth0 up",
        "/lib/systemd/systemd-udevd --daemon && udevadm trigger && udevadm settle",
        `(${root}/bin/microcephd --lease-ttl 60 --extra-ceph-config ${root}/scripts/vm/ceph-extra.conf >>${state}/daemon.log 2>&1 &)`,
        `until ${cli} mesh status >/dev/null 2>&1; do sleep 1; done`,
      ].join("\n"),
    );
  }
  /** The first list of disks that matches the pattern. */
  const diskList = async (pattern: string) =>
    JSON.parse(
      await vm.ok(`until ${cli} disk list --json 2>/dev/null | grep '${pattern}'; do sleep 1; done`),
    );

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "vm-"));
    for (const name of ["state", "first", "second"]) {
      writeFileSync(join(dir, `${name}.img`), "");
      truncateSync(join(dir, `${name}.img`), 3 * 2 ** 30);
    }
    await start();
    await vm.ok(`${cli} cluster bootstrap`);
    await vm.ok([format("/dev/vdb"), cryptsetup("open /dev/vdb vault"), "udevadm settle"].join(" && "));
  });
  afterAll(async () => {
    await vm?.powerOff();
    rmSync(dir, { recursive: true, force: true });
  });

  it("is refused if it has a file system, and so is the noise of a mapping that is not LUKS", async () => {
    const refusal = async (): Promise<string> =>
      (await vm.run(`${cli} disk add /dev/mapper/other 2>&1`)).output;
    await vm.ok(`${format("/dev/vdc")} && ${cryptsetup("open /dev/vdc other")} && mkswap /dev/mapper/other`);
    expect(await refusal()).toMatch(/holds .*swap/);
    await vm.ok("udevadm settle; cryptsetup close other");
    await vm.ok(
      "cryptsetup open -q --type plain -c aes-xts-plain64 -s 256 --key-file /dev/urandom /dev/vdc other",
    );
    expect(await refusal()).toContain("not pristine");
    await vm.ok("udevadm settle; cryptsetup close other");
  });

  it("is in no list, but is accepted by its path, and counts as encrypted", async () => {
    expect((await diskList("AvailableDisks")).AvailableDisks).toEqual([]);
    await vm.ok(`${cli} disk add /dev/mapper/vault`);
    expect((await diskList('"encrypted":true')).ConfiguredDisks).toMatchObject([{ osd: 1, encrypted: true }]);
  });

  it("gets no second layer in a cluster whose other disks are encrypted", async () => {
    await vm.ok(`${format("/dev/vdc")} && ${cryptsetup("open /dev/vdc other")} && udevadm settle`);
    await vm.ok(`${cli} disk add /dev/mapper/other`);
    expect(await vm.ok("ls /dev/mapper")).toBe("control\nother\nvault\n");
    expect((await vm.run(`${cli} disk add loop,1G,1 2>&1`)).output).toContain("[ENCRYPTION_NEEDED]");
  });

  it("still counts as encrypted while it is closed after a reboot, and its OSD starts when it is opened", async () => {
    await vm.ok("sync");
    await vm.powerOff();
    await start();
    expect((await diskList('"osd":1')).ConfiguredDisks).toMatchObject([
      { encrypted: true },
      { encrypted: true },
    ]);
    expect((await vm.run(osdState)).code).not.toBe(0);
    await vm.ok(cryptsetup("open /dev/vdb vault"));
    await vm.ok(`until ${osdState} 2>/dev/null | grep -q active; do sleep 5; done`);
  });
});
