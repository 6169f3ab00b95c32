// A metadata server evicts the CephFS session of a helper that is writing, as the leader does after a broken link.
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser } from "#test/lab/support/smb-client.ts";

const repository = "/mnt/usb/backup";
const mountScript = join(import.meta.dirname, "../../src/ceph/command/cephfs-mount.sh");
const checksums = "sha256sum file-*; stat -c '%n %s %Y' file-*";
const untilActive = "until ceph mds stat | grep -q up:active; do sleep 1; done";
const untilWriting = `timeout 200 sh -c 'until find . -name "file-*" 2>/dev/null | grep -q .; do sleep 0.05; done'`;
const lost = /session.* again/s;

rootSuite("evicted helpers", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let original: string;

  beforeAll(async () => {
    lab = await Lab.up("evicted", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,2G,1");
    await host.attachDisk("300M");
    await host.sh(`microceph backup target add usb ${repository}`);
    await host.useCheapKey(repository);
    await addUser(lab, "n1", "alice");
    await host.sh(`microceph share create docs --recycle-bin none --no-vip
      mkdir /mnt/usb/source; cd /mnt/usb/source; head -c 12M /dev/urandom | split -b 128K - file-; touch -d 2020-01-01 *`);
    original = await host.sh(`cd /mnt/usb/source; ${checksums}`);
    await host.inFiles("docs", "mkdir data; cp -p /mnt/usb/source/* data; sync data/*");
    await host.sh(
      "microceph snapshot create docs first; microceph snapshot create docs second; microceph backup run",
    );
  }, 900_000);
  beforeEach(() => host.inFiles("docs", "find . -mindepth 1 -delete"));
  afterAll(() => lab?.down());

  it("do not include an import that reconnects to a new metadata server in time", async () => {
    const failover = host.inFiles("docs", `${untilWriting}; ceph mds fail shares:0`);
    await Promise.all([host.sh("microceph share import docs /mnt/usb/source --to data --yes"), failover]);
    expect(await host.inFiles("docs", `cd data; ${checksums}`)).toBe(original);
  });

  // Ceph ends a blocklisting after an hour. A client that was cut off for longer then opens a new session by itself.
  describe.each([
    ["stays blocklisted", "first", "true"],
    ["reconnects", "second", `ceph mds fail shares:0; ${untilActive}; ceph osd blocklist clear; sleep 2`],
  ])("whose client %s", (_, snapshot, afterwards) => {
    const evict = (
      pattern: string,
    ): string => `pid=$(pgrep --ns $$ --nslist net -f "${pattern}"); kill -STOP $pid
      ceph tell mds.shares:0 client evict client_metadata.pid=$pid >/dev/null; ${afterwards}; kill -CONT $pid`;

    it("fail although their program succeeds", async () => {
      const program = `(echo data; exec sleep 600) >unflushed & cd /; sleep 0.5
        ${evict("^ceph-fuse -f")}; sleep 3; kill $!`;
      const stderr = await host.refusal(`mkdir -p /run/helper
        export MICROCEPH_MOUNT_KEY=$(ceph auth get-key client.admin)
        unshare --mount sh ${mountScript} /run/helper "\${CEPH_CONF:-/etc/ceph/ceph.conf}" admin shares / . sh -ec '${program}'`);
      expect(stderr).toContain("Ceph did not confirm the last changes");
    });

    it.each([
      ["an import", "share import docs /mnt/usb/source --to data --yes", "^[^ ]*python.*imports.tasks"],
      ["a snapshot's restore", `snapshot restore docs ${snapshot} data --in-place`, "^ceph-fuse -f"],
      ["a backup's restore", "backup restore docs", "^ceph-fuse -f"],
    ])("fail %s, which the same command then completes", async (_, command, client) => {
      const eviction = host.inFiles("docs", `${untilWriting}; ${evict(client)}`);
      const [failure] = await Promise.all([
        host.refusal(`timeout 240 microceph ${command}`).catch(String),
        eviction,
      ]);
      expect.soft(failure).toMatch(lost);
      await host.sh(`microceph ${command}`);
      expect(await host.inFiles("docs", `cd data; ${checksums}`)).toBe(original);
      if (command.includes("--in-place"))
        expect(await host.refusal(`microceph ${command}`)).toMatch(/CONSENT_NEEDED.*--yes/s);
    });
  });
});
