// The Debian package in a Debian 13 virtual machine: a cluster of one node with four OSDs, a share and a backup disk. An
// OSD and the daemon are killed, the power is cut, and the machine shuts down. AppArmor confines the daemon, and every
// denial fails a test. With MICROCEPH_KEEP_VM=1 the machine stays up, and the next run continues with it.
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { DebianMachine } from "#scripts/vm/debian-machine.ts";
import type { ImageRecipe } from "#scripts/vm/image.ts";
import { address, emptyDisk, isolatedSetup } from "#test/vm/support/isolated-machine.ts";
import { protectedDataPackages, protectedDataTests } from "#test/vm/support/protected-data.ts";
import { builtPackage } from "./support/stock-tree.ts";

/** Emulation is more than ten times slower than the host. */
const stepMs = 30 * 60_000;
const rados = "timeout 300 rados -c /var/lib/microceph/conf/ceph.conf -p data";
const mountCephFs = "mount -t ceph admin@.shares=/ /media";

function installedImage(): ImageRecipe {
  return {
    name: "package",
    packages: ["apparmor", "curl", ...protectedDataPackages],
    files: {
      "/root/package.deb": builtPackage(),
      "/etc/microceph/ceph-extra.conf": join(checkout, "scripts/vm/ceph-extra.conf"),
    },
    setup: `${isolatedSetup}
      echo 'MICROCEPH_OPTIONS="--lease-ttl 60 --extra-ceph-config /etc/microceph/ceph-extra.conf"' >/etc/default/microcephd
      apt-get update
      apt-get install --yes --no-install-recommends /root/package.deb cryptsetup-bin
      rm /root/package.deb`,
  };
}

describe("the Debian package in a machine with systemd", { timeout: stepMs }, () => {
  const dir = join(checkout, "dist", "package-vm");
  const keep = process.env.MICROCEPH_KEEP_VM === "1";
  const vm = new DebianMachine(dir);
  const ok = (command: string): Promise<string> => vm.ok(command, stepMs);
  const status = async (): Promise<StatusReport> =>
    JSON.parse(
      await ok("until microceph status --format json 2>/dev/null; do sleep 1; done"),
    ) as StatusReport;
  const healthy = (): Promise<string> =>
    ok(
      'for n in $(seq 200); do microceph status --format json 2>/dev/null | grep -q \'"status": *"HEALTH_OK"\' && exit; sleep 2; done; microceph status; exit 1',
    );
  const kept = (): Promise<string> => ok(`${rados} get object -`);
  const services = async (): Promise<string[]> =>
    (await ok("systemctl list-units --plain --no-legend --state=active 'microceph-*@*'"))
      .split("\n")
      .flatMap((line) => line.split(" ")[0] || [])
      .sort();

  const confinement = (pid: string): Promise<string> => ok(`cat /proc/$(${pid})/attr/current`);
  const mainPid = "systemctl show -p MainPID --value microcephd";
  /** A command line of sh, as what AppArmor takes for the daemon. */
  const confined = (line: string): ReturnType<DebianMachine["run"]> =>
    vm.run(`aa-exec -p microcephd -- sh -c '${line}'`);
  const kernelLog = "journalctl -q -o cat _TRANSPORT=kernel + _TRANSPORT=audit";

  beforeAll(async () => {
    if (!keep) await vm.remove();
    const disks = ["secret", "usb"].map((name) => emptyDisk(dir, name));
    await vm.up({ name: "v1", image: installedImage(), disks, memoryMiB: 5120, processors: 2 });
  }, stepMs);
  // The log since the previous test, including any shutdown. One test provokes the denial of /etc/shadow.
  afterEach(async () => {
    const log = await ok(`journalctl --sync && ${kernelLog} --cursor-file /root/cursor`);
    expect(
      log.split("\n").filter((line) => /apparmor="(?:DENIED|ALLOWED)"(?!.*"\/etc\/shadow")/.test(line)),
    ).toEqual([]);
  });
  afterAll(async () => {
    if (!keep) await vm.remove();
  });

  it("runs its daemon from the boot on, fresh", async () => {
    expect((await status()).self.state).toBe("fresh");
    expect(await ok("systemctl is-active microcephd")).toBe("active\n");
    expect(await confinement(mainPid)).toBe("microcephd (enforce)\n");
    expect(await services()).toEqual([]);
  });

  it("becomes a cluster with three disks, HEALTH_OK, each daemon of Ceph a service", async () => {
    await ok("microceph cluster bootstrap");
    await ok("microceph disk add loop,2G,3");
    await ok("microceph pool create data");
    await ok(`echo kept >/tmp/object && ${rados} put object /tmp/object`);
    await healthy();
    const names = await services();
    expect(names).toEqual(
      expect.arrayContaining([
        "microceph-mon@v1.service",
        ...[1, 2, 3].map((osd) => `microceph-osd@${osd}.service`),
      ]),
    );
    expect(await ok("cat /proc/$(pgrep -f 'ceph-osd -f -i [1] ')/cgroup")).toContain(
      "microceph.slice/microceph-osd@1.service",
    );
    // The daemon has read which modules Ceph has, and added its own.
    await ok("test -f /var/lib/microceph/data/mgr/ceph-v1/modules-20-*/microceph/module.py");
  });

  it("takes a whole disk, encrypted, and writes a backup", async () => {
    await ok("microceph disk add --encrypt /dev/disk/by-id/virtio-secret");
    expect(await services()).toContain("microceph-osd@4.service");
    await ok("MICROCEPH_PASSPHRASE='a long passphrase' microceph cluster backup /root/all.backup");
    expect(Number(await ok("stat -c %s /root/all.backup"))).toBeGreaterThan(1000);
  });

  protectedDataTests({
    ok: (script) => ok(`set -eo pipefail\n${script}`),
    address,
    stateDirectory: "/var/lib/microceph",
    rbd: "rbd",
    pool: "data",
    backupDisk: "/dev/disk/by-id/virtio-usb",
  });

  it("runs Ceph's daemons as their unprivileged user", async () => {
    const users = await ok(
      "ps -o comm=,user:20= -C ceph-mon,ceph-mgr,ceph-mds,ceph-osd | tr -s ' ' | sort -u",
    );
    expect(users).toBe(
      ["mds", "mgr", "mon", "osd"].map((type) => `ceph-${type} microceph-daemon\n`).join(""),
    );
  });

  it("creates the key for SFTP servers, and examines the node", async () => {
    const post = "curl -sS --unix-socket /var/lib/microceph/control.socket --json {}";
    expect(await ok(`${post} http://localhost/1.0/backup/ssh-key`)).toContain("ssh-ed25519 ");
    expect((await vm.run("microceph doctor", stepMs)).output).toContain("v1");
  });

  it("is confined alone: not what it starts, nor Ceph's daemons", async () => {
    for (const pid of ["pgrep -x etcd", "pgrep -f 'ceph-osd -f -i [1] '"]) {
      expect(await confinement(pid), pid).toBe("unconfined\n");
    }
    expect(await confined("read line </etc/shadow")).toMatchObject({
      code: 2,
      output: expect.stringContaining("Permission denied"),
    });
    // That is written where the others would be.
    expect(await ok(`journalctl --sync; ${kernelLog} | grep -c 'apparmor="DENIED".*/etc/shadow'`)).toMatch(
      /^[1-9]/,
    );
    // Which libraries a daemon of Ceph's has loaded.
    const osd = (await ok("pgrep -f 'ceph-osd -f -i [1] '")).trim();
    expect(await confined(`read line </proc/${osd}/maps`)).toMatchObject({ code: 0 });
    // `cluster move-in` checks the owners of all directories below this one.
    await ok("mkdir -p /var/snap/microceph/common/data/mon");
    expect((await confined("cd /var/snap/microceph/common/data && echo *")).output).toBe("mon\n");
  });

  it("starts and backs up its state with the coreutils at the paths of Ubuntu 26.04", async () => {
    await ok(`set -e; mkdir -p /usr/lib/cargo/bin/coreutils; cd /usr/bin
      cp readlink /usr/lib/cargo/bin/coreutils; ln -sf /usr/lib/cargo/bin/coreutils/readlink readlink
      cp sync gnusync; ln -sf gnusync sync; systemctl restart microcephd`);
    expect((await status()).self.state).toBe("member");
    expect(await confined("readlink /usr/bin/microcephd")).toMatchObject({ code: 0 });
    await healthy();
    await ok("MICROCEPH_PASSPHRASE='a long passphrase' microceph cluster backup /root/ubuntu.backup");
  });

  it("records who has deleted a file by SMB", async () => {
    await ok(
      `smbclient -t 300 -U 'alice%a good password' //${address}/photos -c 'put /etc/passwd "Zoë Note"; del "Zoë Note"'`,
    );
    const found = (): Promise<string> => ok("microceph find 'zoe note'");
    await expect.poll(found, { timeout: stepMs, interval: 5000 }).toMatch(/Zoë Note.*Deleted.*alice/s);
  });

  it("takes etcd with it when it is killed", async () => {
    // The next one would end what was left over: it is not started meanwhile.
    const drop = "/run/systemd/system/microcephd.service.d";
    await ok(`mkdir -p ${drop}; printf '[Service]\nRestart=no\n' >${drop}/no.conf; systemctl daemon-reload`);
    await ok(`kill -9 $(${mainPid}); for n in $(seq 30); do pgrep -x etcd || exit 0; sleep 1; done; exit 1`);
    await ok(`rm ${drop}/no.conf; systemctl daemon-reload; systemctl start microcephd`);
    expect((await status()).self.state).toBe("member");
    await healthy();
  });

  it("stops for good and changes nothing if a newer version wrote its state", async () => {
    const sql = (statement: string): string =>
      `/usr/lib/microceph-mesh/node_modules/node-linux-*/bin/node -e 'new (require("node:sqlite").DatabaseSync)("/var/lib/microceph/state.db").exec("${statement}")'`;
    const state = "cd /var/lib/microceph; sha256sum state.db*; readlink runtime; pgrep -x ceph-osd";
    await ok(`systemctl stop microcephd; ${sql("INSERT INTO schema (version) VALUES (999)")}`);
    const before = await ok(state);
    await ok("systemctl start microcephd; until systemctl is-failed microcephd; do sleep 1; done");
    expect(await ok("journalctl --sync; journalctl -u microcephd -n 10")).toContain("[STATE_TOO_NEW]");
    expect(await ok(state)).toBe(before);
    expect(await kept()).toBe("kept\n");
    await ok(`${sql("DELETE FROM schema WHERE version = 999")}; systemctl start microcephd`);
    await healthy();
  });

  it("has an OSD back that was killed", async () => {
    await ok(
      "old=$(pgrep -f 'ceph-osd -f -i [1] '); kill -9 $old; until new=$(pgrep -f 'ceph-osd -f -i [1] ') && [ $new != $old ]; do sleep 1; done",
    );
    await healthy();
  });

  it("has everything back after the power was cut", async () => {
    await ok("sync");
    await vm.powerOff();
    await vm.start();
    await healthy();
    expect(await kept()).toBe("kept\n");
  });

  it("shuts down in order with an RBD image and CephFS mounted, and loses no write", async () => {
    await ok("rbd create data/disk --size 32M && rbd map data/disk && mkfs.ext4 -q /dev/rbd0");
    const mapping = await confined("read line </sys/bus/rbd/devices/0/config_info; echo $line");
    expect(mapping.output).toContain("name=kernel-rbd-");
    await ok(`${mountCephFs} && mount /dev/rbd0 /srv`);
    // A service that knows nothing of Ceph keeps the image busy for a while, and writes as it stops.
    const service = 'trap "sleep 20; echo late >late; exit" TERM; while :; do sleep 1 & wait; done';
    await ok(`systemd-run --working-directory=/srv --property=KillMode=mixed sh -c '${service}'`);
    await ok("echo unsynced | tee /srv/file /media/file");
    await vm.shutDown();
    await vm.start();
    await healthy();
    await ok("rbd map data/disk");
    expect(await ok("dumpe2fs -h /dev/rbd0")).not.toContain("needs_recovery");
    await ok(`${mountCephFs} && mount /dev/rbd0 /srv`);
    expect(await ok("cat /srv/file /srv/late /media/file")).toBe("unsynced\nlate\nunsynced\n");
    expect(await kept()).toBe("kept\n");
    // Each was told to end, and had the time.
    for (const osd of [1, 2, 3, 4]) {
      expect(
        await ok(`grep -c 'received *signal: Terminated' /var/lib/microceph/logs/ceph-osd.${osd}.log`),
      ).toMatch(/^[1-9]/);
    }
  });
});
