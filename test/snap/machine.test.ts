// The snap under a real snapd and AppArmor, in a Debian 13 virtual machine. The tests depend on each other: they take one
// node from installation to removal. With MICROCEPH_KEEP_VM=1 the machine stays up, and the next run continues with it.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { DebianMachine } from "#scripts/vm/debian-machine.ts";
import { address } from "#test/vm/support/isolated-machine.ts";
import { protectedDataTests } from "#test/vm/support/protected-data.ts";
import { snapWork } from "./support/built-snap.ts";
import { delivery, denials, startSnapdMachine, summaryOf } from "./support/snapd-machine.ts";

/** Emulation is more than ten times slower than the host. */
const stepMs = 30 * 60_000;
const common = "/var/snap/microceph/common";
const plugs =
  `block-devices dm-crypt fuse-support hardware-observe load-rbd microceph-support mount-control mount-observe
  network-control process-control removable-media sleep-config system-observe`.split(/\s+/);

/** Denials that stop nothing. Any other denial fails the test. */
const harmlessDenials: readonly RegExp[] = [
  // At its start, Node tries io_uring_setup(2) and reads its memory limit and resolver settings.
  /^syscall 425$/,
  /^open \/sys\/fs\/cgroup\/\S+\/memory\.(?:high|max) r$/,
  /^open \/etc\/resolv\.conf r$/,
  // microcephd tries to change a daemon's scheduling priority, and its service tries to raise the limit of open files.
  /^open \/proc\/PID\/autogroup wc$/,
  /^capable sys_resource /,
  // microcephd logs a warning that it cannot choose which daemon the kernel kills first.
  /^open \/proc\/PID\/oom_score_adj /,
  // Samba tries its default log files before it has read its configuration, and asks where core dumps go.
  /^mknod \/var\/log\/samba\/log\./,
  /^open \/proc\/sys\/kernel\/core_pattern r$/,
  // A restore first tries to link another user's file itself, and then asks the metadata server.
  /^capable fowner /,
  // ceph-fuse is denied this once while it mounts. The tests above compare what it reads and writes afterwards.
  /^capable dac_override ceph-fuse$/,
  // mkfs.ext4 has built-in defaults, and programs that try pidfd_open(2) fall back on process IDs.
  /^open \/etc\/mke2fs\.conf r$/,
  /^syscall 434$/,
  // The kernel hides the addresses in /proc/PID/stat from the remove hook, which needs only the start time.
  /^ptrace read remove$/,
  // cryptsetup searches for mounted file systems that it does not need in order to close a mapping.
  /^open (?:\/proc\/PID\/mountinfo|\/sys\/fs\/) r cryptsetup$/,
  // modprobe may not call init_module(2), but the kernel loads dm-crypt on demand.
  /^syscall 175$/,
  /^open \/sys\/module\//,
  // Ganesha works without the host's settings for Kerberos and ID mapping.
  /^open \/etc\/(?:gss\/mech\.d\/|idmapd\.conf) r$/,
];

describe("the snap under snapd and AppArmor", { timeout: stepMs }, () => {
  const dir = join(snapWork, "machine");
  const keep = process.env.MICROCEPH_KEEP_VM === "1";
  let vm: DebianMachine;
  const ok = (script: string): Promise<string> => vm.ok(`set -eo pipefail\n${script}`, stepMs);
  /** Runs a command that may stop waiting for its daemon under emulation. The caller then waits for the daemon. */
  const request = async (command: string): Promise<void> => {
    const { code, output } = await vm.run(command, stepMs);
    if (code !== 0) expect(output).toContain("[DEADLINE_EXCEEDED]");
  };
  /** Repeats a command until it succeeds, for at most ten minutes. Returns its standard output. */
  const eventually = (command: string): Promise<string> =>
    ok(`until output=$({ ${command}; } 2>/run/last-error); do
          [ $SECONDS -lt 600 ] || { echo "$output"; cat /run/last-error; exit 1; }
          sleep 5
        done
        echo "$output"`);
  const status = async (): Promise<StatusReport> =>
    JSON.parse(await eventually("microceph status --format json")) as StatusReport;
  /** The process ID and name of each supervised daemon. */
  const daemons = (): Promise<string> =>
    ok("pgrep -l '^(ceph-(mon|mgr|mds|osd)|radosgw|ganesha.nfsd|haproxy|keepalived)$' | sort -n");
  const s3 = (args: string): string => `curl -fsS --max-time 120 -K /root/s3.curl ${args}`;
  const mountNfs = `timeout 300 mount -t nfs4 ${address}:/home /mnt`;
  const install = `snap install --dangerous ${delivery}/microceph.snap`;

  beforeAll(async () => {
    if (!keep) await new DebianMachine(dir).remove();
    vm = await startSnapdMachine(dir, ["secret", "usb"]);
  }, stepMs);
  afterAll(async () => {
    if (!keep) await vm?.remove();
  });

  it("installs and connects every plug", async () => {
    await ok(`snap wait system seed.loaded
      snap install --dangerous --no-wait ${delivery}/snapd.snap
      # After restarting itself, snapd would wait five minutes before it continues the installation.
      while ! snap changes | grep -q 'Done.*Install "snapd"' && [ $SECONDS -lt 600 ]; do
        snap debug ensure-state-soon || true
        sleep 5
      done
      snap install --dangerous ${delivery}/core24.snap
      mkdir -p ${common}
      cp ${delivery}/ceph-extra.conf ${common}/
      printf '%s\\n' admission=closed 'options=--lease-ttl 60 --extra-ceph-config ${common}/ceph-extra.conf' >${common}/preset
      ${install}
      snap stop microceph
      journalctl --sync
      touch /root/connecting
      for plug in ${plugs.join(" ")}; do snap connect microceph:$plug; done
      snap start microceph`);
    expect(await ok("snap connections microceph")).not.toMatch(/ microceph:\S+ +- +-$/m);
  });

  it("runs confined, with the preset settings", async () => {
    expect(await ok("snap get microceph admission 2>/dev/null")).toBe("closed\n");
    expect((await status()).self.state).toBe("fresh");
    expect(
      await ok("cat /proc/$(systemctl show -p MainPID --value snap.microceph.daemon)/attr/current"),
    ).toBe("snap.microceph.daemon (enforce)\n");
    expect(await ok("cat /var/snap/microceph/current/conf/metadata.yaml")).toMatch(
      /^microceph-git: 0.*\nceph-version: [0-9.]+\n$/,
    );
  });

  it("creates a cluster with an encrypted disk and a pool", async () => {
    await ok("microceph cluster bootstrap");
    await request("microceph disk add --encrypt /dev/disk/by-id/virtio-secret");
    await eventually("microceph.ceph osd stat | grep '1 osds: 1 up'");
    expect(await ok("lsblk -nro FSTYPE,TYPE /dev/disk/by-id/virtio-secret")).toMatch(
      /^crypto_LUKS disk\n.* crypt\n$/,
    );
    await ok("microceph pool create images");
  });

  it("maps an image with the kernel's client", async () => {
    const output = await ok(`microceph.rbd create images/disk --size 16M
      device=$(microceph.rbd map images/disk)
      echo block | dd of=$device conv=fsync status=none
      microceph.rbd unmap $device`);
    expect(output).not.toContain("failed");
    expect(await ok("microceph.rbd export --no-progress images/disk - | tr -d '\\0'")).toBe("block\n");
  });

  protectedDataTests({
    ok,
    address,
    stateDirectory: `${common}/state`,
    rbd: "microceph.rbd",
    pool: "images",
    backupDisk: "/dev/disk/by-id/virtio-usb",
  });

  it("serves S3", async () => {
    await request("microceph enable rgw");
    await eventually(`curl -fsS http://${address}/`);
    const user = await ok("microceph s3 user add alice --format json");
    const key = ["access", "secret"].map((part) => new RegExp(`"${part}_key": *"([^"]+)"`).exec(user)?.[1]);
    await ok(`printf '%s\\n' 'aws-sigv4 aws:amz:default:s3' 'user ${key.join(":")}' >/root/s3.curl`);
    await eventually(s3(`-X PUT http://${address}/bucket`));
    await ok(s3(`-X PUT -H 'Content-Type: text/plain' --data-binary object http://${address}/bucket/key`));
    expect(await ok(s3(`http://${address}/bucket/key`))).toBe("object");
  });

  it("serves NFS", async () => {
    await request("microceph enable nfs --cluster-id share");
    await request(`microceph share create home --nfs --nfs-client ${address}`);
    await eventually(mountNfs);
    await ok("echo file >/mnt/file; umount /mnt");
    expect(await ok(`${mountNfs}; cat /mnt/file; umount /mnt`)).toBe("file\n");
  });

  it("keeps Ceph's daemons running through a refresh and the deletion of their revision", async () => {
    const before = await daemons();
    expect(before).toContain("radosgw");
    await eventually("microceph cluster upgrade check");
    await ok(`${install}; snap remove microceph --revision x1`);
    expect(await ok("ls /snap/microceph")).toBe("current\nx2\n");
    expect((await status()).self.state).toBe("member");
    expect(await ok(`readlink ${common}/runtimes/[0-9]*`)).toMatch(/^\/snap\/microceph\/x2\/\S+\n$/);
    expect(await daemons()).toBe(before);
    // The gateway's supervisor dates from the deleted revision.
    await ok("pid=$(pgrep -x radosgw); kill -KILL $pid; tail --pid=$pid -f /dev/null");
    expect(await eventually(s3(`http://${address}/bucket/key`))).toBe("object\n");
  });

  it("serves all data again after a reboot", async () => {
    await vm.reboot();
    // The OSD map still says "up" from before the reboot, so the test waits for the process.
    await eventually("pgrep -x ceph-mon");
    await eventually("pgrep -x ceph-osd");
    expect(await eventually(s3(`http://${address}/bucket/key`))).toBe("object\n");
    await eventually(mountNfs);
    expect(await ok("cat /mnt/file; umount /mnt")).toBe("file\n");
    expect(
      await ok("device=$(microceph.rbd map images/disk); head -n 1 $device; microceph.rbd unmap $device"),
    ).toBe("block\n");
  });

  it("rejects invalid settings, and restarts only microcephd for valid ones", async () => {
    const mainPid = (): Promise<string> => ok("systemctl show -p MainPID --value snap.microceph.daemon");
    const [pid, before] = [await mainPid(), await daemons()];
    expect(await vm.run("snap set microceph options=--no-such-option")).toEqual({
      code: 1,
      output: expect.stringContaining("no-such-option"),
    });
    expect(await mainPid()).toBe(pid);
    await ok("snap set microceph admission=approve");
    expect(await mainPid()).not.toBe(pid);
    expect((await status()).self.state).toBe("member");
    expect(await daemons()).toBe(before);
  });

  it("keeps Ceph's daemons running through a refresh to another runtime, and through its reversal", async () => {
    const before = await daemons();
    await eventually("microceph cluster upgrade check");
    await ok(`snap install --dangerous ${delivery}/rebuilt.snap`);
    await eventually("microceph status --format json | grep UPGRADE_PENDING");
    expect(await ok(`readlink ${common}/state/runtime`)).toBe("/opt/microceph/20-0000000\n");
    expect(await daemons()).toBe(before);
    // The tool comes from the new runtime, and the daemons from the old one.
    expect(await ok("microceph.rbd ls images")).toContain("disk\n");

    await ok("snap revert microceph");
    await eventually(`readlink ${common}/state/runtime | grep -v 0000000`);
    expect((await status()).self.state).toBe("member");
    expect(await daemons()).toBe(before);
    expect(await ok(s3(`http://${address}/bucket/key`))).toBe("object");
  });

  it("leaves no process and no open encrypted disk when it is removed", async () => {
    await ok("snap remove --purge microceph");
    expect(await ok("grep -ls '^snap\\.microceph' /proc/[0-9]*/attr/current || true")).toBe("");
    expect(await ok("ls /dev/mapper")).toBe("control\n");
    expect(await ok("ls /var/snap /snap /opt")).not.toMatch(/^microceph$/m);
  });

  it("was denied nothing that it needs", async () => {
    // Before its plugs were connected, the daemon was rightly denied much more.
    const denied = await denials(vm, "/root/connecting");
    // Some harmless denials always occur, so an empty list would mean that the log was not read.
    expect(denied).not.toEqual([]);
    expect(
      denied.filter((line) => !harmlessDenials.some((pattern) => pattern.test(summaryOf(line)))),
    ).toEqual([]);
  });
});
