// The arm64 package on Debian 13, in an emulated machine with the processor and the 16 KiB pages of a Raspberry Pi 5.
// Debian has no ceph-fuse for arm64, so restores and backups use the kernel's CephFS client.
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { address, emptyDisk } from "#test/vm/support/isolated-machine.ts";
import { arm64Image } from "./support/arm64-image.ts";

const timeout = 60 * 60_000;

describe("the arm64 package", { timeout }, () => {
  let machine: DebianMachine;
  const ok = (script: string): Promise<string> => machine.ok(`set -e\n${script}`, timeout);
  const smb = (commands: string): string =>
    `smbclient -t 300 -U 'alice%a good password' //${address}/photos -c '${commands}'`;
  async function expectOriginal(path: string): Promise<void> {
    await ok(`rm -f /root/fetched; ${smb(`get ${path} /root/fetched`)}`);
    expect(await ok("sha256sum </root/fetched")).toBe(await ok("sha256sum </root/file"));
  }

  beforeAll(async () => {
    const dir = mkdtempSync(join(process.env.MICROCEPH_TRIAL ?? "/var/tmp", "microceph-arm64-"));
    machine = new DebianMachine(dir);
    await machine.up({
      name: "pi",
      memoryMiB: 4096,
      disks: [emptyDisk(dir, "osd"), emptyDisk(dir, "backup")],
      image: arm64Image(),
    });
  }, timeout);
  afterAll(() => machine?.remove());

  it("starts its daemon at boot, on a kernel with 16 KiB pages", async () => {
    expect(await ok("uname -m; getconf PAGESIZE; command -v ceph-fuse || true")).toBe("aarch64\n16384\n");
    const status = await ok(
      "until microceph mesh status --format json 2>/dev/null; do [ $SECONDS -lt 300 ]; sleep 5; done",
    );
    expect(status).toMatch(/"state": *"fresh"/);
  });

  it("bootstraps a node, and stores and reads a file", async () => {
    await ok(`microceph cluster bootstrap
      microceph disk add $(realpath /dev/disk/by-id/virtio-osd)
      microceph pool create data
      head -c 5M /dev/urandom >/root/file
      rados -p data put file /root/file`);
    expect(await ok("rados -p data get file - | sha256sum")).toBe(await ok("sha256sum </root/file"));
  });

  it("serves a share by SMB", async () => {
    await ok(`echo 'a good password' | microceph user add alice
      microceph share create photos
      until ${smb("put /root/file photo")}; do [ $SECONDS -lt 600 ]; sleep 5; done`);
    await expectOriginal("photo");
  });

  it("restores a file from a snapshot, with a key that it creates for this kernel", async () => {
    await ok(`microceph snapshot create photos before
      ${smb("del photo")}
      microceph snapshot restore photos before photo --to copy`);
    await expectOriginal("copy");
    expect(await ok("ceph auth get-key client.kernel-cephfs-pi | head -c 2")).toBe("AQ");
  });

  it("makes a backup and restores it", async () => {
    const output = await ok(`disk=$(realpath /dev/disk/by-id/virtio-backup)
      MICROCEPH_PASSPHRASE='a long passphrase' microceph backup target add usb $disk
      microceph backup run
      microceph backup restore photos --path copy`);
    await expectOriginal(`${/restored-[\d-]+/.exec(output)?.[0]}/copy`);
  });
});
