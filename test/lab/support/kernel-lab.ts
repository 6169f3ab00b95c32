import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect } from "vitest";
import type { Connection } from "#features/access/connect/contract.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { isRootless } from "#scripts/lab/machine.ts";
import { run } from "#scripts/lab/run.ts";
import type { CephRelease } from "#scripts/lab/trees.ts";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";
import type { ImageRecipe } from "#scripts/vm/image.ts";
import { LabCluster, minutes } from "./cluster.ts";
import { trio } from "./healthy-trio.ts";
import { KernelWorkload } from "./kernel-workload.ts";
import { Lab } from "./lab.ts";
import { labSuite } from "./lab-suite.ts";

/** Where the client mounts each kind of storage. */
export const mountPoints = { rbd: "/mnt/disk", cephfs: "/mnt/home", nfs: "/mnt/nfs" } as const;

export const rbdDevice = "/dev/rbd/images/laptop";

/** The reason why the client cannot run here, or undefined if it can. */
export const clientObstacle: string | undefined =
  isRootless() || process.arch !== "x64" ? "the client needs root and an x86-64 machine" : undefined;

/** A suite of lab tests that needs the client. Where the client cannot run, the suite is skipped and says why. */
export function kernelSuite(name: string, tests: () => void): void {
  if (clientObstacle === undefined) labSuite(name, tests);
  else describe.skip(`${name} (skipped: ${clientObstacle})`, tests);
}

/** Three hosts with Ceph's default settings, and a client whose kernel mounts RBD, CephFS and NFS from them. */
export class KernelLab {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  readonly client: DebianMachine;
  /** The virtual IP at which the cluster serves NFS. */
  readonly vip: string;
  #workloads = 0;

  private constructor(lab: Lab, client: DebianMachine) {
    this.lab = lab;
    this.cluster = new LabCluster(lab);
    this.client = client;
    this.vip = `10.77.${lab.hosts.record().number}.100`;
  }

  /**
   * Starts the hosts and the client. Call `createStorage` next.
   * @param settings lines for the `[global]` section of every daemon's configuration
   */
  static async up(
    purpose: string,
    options: { ceph?: CephRelease; settings?: readonly string[]; nodes?: number; image?: ImageRecipe } = {},
  ): Promise<KernelLab> {
    const { ceph, settings = [], nodes = 3, image } = options;
    const directory = mkdtempSync(join(tmpdir(), "microceph-kernel-"));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = join(directory, "ceph.conf");
    // The machine's disk is shared, so its free space says nothing about the cluster.
    writeFileSync(
      process.env.MICROCEPH_LAB_CEPH_CONFIG,
      ["[global]", "mon data avail warn = 1", ...settings, ""].join("\n"),
    );
    if (ceph !== undefined) {
      // The NFS gateway is among the packages that only tests need.
      await run("sh", [join(checkout, "scripts/lab/tree.sh"), "--with-clients", ceph], minutes(10));
    }
    const lab = await Lab.up(purpose, { nodes, ceph, ...(nodes > 3 && { expect: nodes }) });
    try {
      return new KernelLab(lab, await lab.client(image));
    } catch (error) {
      await lab.down();
      throw error;
    }
  }

  async down(): Promise<void> {
    await this.lab.down();
    const config = process.env.MICROCEPH_LAB_CEPH_CONFIG;
    if (config !== undefined) rmSync(join(config, ".."), { recursive: true, force: true });
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
  }

  /** Creates the OSDs, the file system `home`, and the NFS export `/home` at the virtual IP. */
  async createStorage(): Promise<void> {
    const { cluster } = this;
    await cluster.formedWithDisks(trio, async () => ["loop,4G,1"]);
    await cluster.settled("n1");
    await cluster.run("n1", "fs", "create", "home");
    await cluster.run("n1", "nfs", "export", "create", "/home", "--fs", "home", "--client", "*");
    await cluster.run("n1", "enable", "nfs", "--cluster-id", "share", "--count", "2", "--bind-port", "12049");
    await cluster.run("n1", "enable", "ingress", "--vip", `${this.vip}/24`, "--service", "nfs");
    await cluster.healthy("n1");
  }

  /** Mounts all three kinds of storage as the manual describes, also for every later boot of the client. */
  async mountStorage(): Promise<Connection> {
    const storage = ["--fs", "home", "--image", "laptop", "--size", "1GiB"];
    const reply = await this.cluster.run("n1", "connect", "linux", "laptop", ...storage, "--format", "json");
    const connection = JSON.parse(reply) as Connection;
    const output = await this.client.ok(connection.script.join("\n"), minutes(10).deadlineMs);
    const unit = /microceph-\S+\.service/.exec(output)?.[0];
    await this.client.ok(`set -e
      mkfs.ext4 -q ${rbdDevice}
      mkdir ${mountPoints.rbd} ${mountPoints.nfs}
      echo '${rbdDevice} ${mountPoints.rbd} ext4 nofail,_netdev,x-systemd.requires=${unit} 0 0' >>/etc/fstab
      echo '${this.vip}:/home ${mountPoints.nfs} nfs4 nofail,_netdev 0 0' >>/etc/fstab
      systemctl daemon-reload
      mount ${mountPoints.rbd}
      mount ${mountPoints.nfs}`);
    return connection;
  }

  /** Reboots the client, and waits until its boot has finished and has mounted everything. */
  async rebootClient(): Promise<void> {
    await this.client.reboot();
    // The boot does not wait for mounts with `nofail`.
    await this.client.ok("systemctl is-system-running --wait || { systemctl --failed; exit 1; }");
    await this.expectMounted();
  }

  /** Starts a writer on each mount, in a new directory. */
  async startWorkload(): Promise<KernelWorkload> {
    await this.expectMounted();
    this.#workloads += 1;
    const directories = Object.entries(mountPoints).map(([name, path]) => [
      name,
      `${path}/${name}-${this.#workloads}`,
    ]);
    const workload = new KernelWorkload(this.client, Object.fromEntries(directories));
    await workload.start();
    return workload;
  }

  /** Stops the writers, and checks their data and the client's kernel log. */
  async finishWorkload(workload: KernelWorkload): Promise<void> {
    await workload.stop();
    await this.client.ok("sync; echo 3 >/proc/sys/vm/drop_caches");
    await workload.verify();
    expect(await this.client.ok("dmesg")).not.toMatch(
      /blocklisted|I\/O error|EXT4-fs error|reconnect denied/,
    );
  }

  /** Without this check, a writer would succeed on the client's own disk. */
  async expectMounted(): Promise<void> {
    const mounts = await this.client.ok("cat /proc/mounts");
    expect(mounts).toMatch(new RegExp(`^/dev/rbd\\d+ ${mountPoints.rbd} ext4 rw`, "m"));
    expect(mounts).toContain(` ${mountPoints.cephfs} ceph rw`);
    expect(mounts).toContain(` ${mountPoints.nfs} nfs4 rw`);
  }

  /** Cuts a host off before its processes die, so that the client gets no TCP reset, as after a real power failure. */
  async loseHost(host: string): Promise<void> {
    await this.lab.cut(host);
    await this.lab.kill(host, "all");
  }

  async restoreHost(host: string): Promise<void> {
    // A real host loses the virtual IP with its power, but a lab host keeps its network namespace.
    await this.lab.exec(host, ["ip", "address", "delete", `${this.vip}/32`, "dev", "eth0"]);
    await this.lab.heal(host);
    await this.lab.start(host);
    await this.cluster.formed(trio);
    await this.cluster.healthy(host);
  }
}
