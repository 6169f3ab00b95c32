// Three simulated hard disks for the cluster's shares, in one host or in three, and a fourth for the plain NAS that they
// replace. The gateways and the clients run on n1.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { sambaPython } from "#test/lab/support/samba-python.ts";
import { addUser, passwordOf } from "#test/lab/support/smb-client.ts";

/** How share-work.py reaches a share. */
export interface Place {
  readonly protocol: "smb" | "nfs";
  readonly share: string;
  readonly port: number;
  /** The share's directory on the host. */
  readonly directory: string;
  /** True if that directory is on a local file system. */
  readonly isLocal?: boolean;
}

export type Workload =
  | "write_large"
  | "copy_as_windows"
  | "copy_as_robocopy"
  | "read_large"
  | "write_small"
  | "list_as_mac"
  | "list_after_other";

export class ShareLab {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  /** The disks that `setSlow` applies to. */
  readonly hardDisks: string[] = [];
  readonly #hostOfDisk = new Map<string, string>();

  private constructor(lab: Lab) {
    this.lab = lab;
    this.cluster = new LabCluster(lab);
  }

  /** Creates the cluster with Ceph's own timers and limits, and calls `prepare`. Takes the lab down if either fails. */
  static async up<Result>(
    prepare: (setup: ShareLab) => Promise<Result>,
    nodes: 1 | 3 = 1,
  ): Promise<[ShareLab, Result]> {
    writeFileSync(process.env.MICROCEPH_LAB_CEPH_CONFIG ?? "", "[global]\nmon data avail warn = 1\n");
    const setup = new ShareLab(
      await Lab.up("bench-sh", { nodes, faultyDisks: true, stateBytes: 4 * 2 ** 30 }),
    );
    try {
      if (nodes === 1) {
        await setup.sh("microceph cluster bootstrap");
        await setup.sh(`microceph disk add ${(await setup.addHardDisks(3)).join(" ")}`);
      } else await setup.cluster.formedWithDisks(["n1", "n2", "n3"], (node) => setup.addHardDisks(1, node));
      await setup.setSlow(false);
      await addUser(setup.lab, "n1", "alice");
      return [setup, await prepare(setup)];
    } catch (error) {
      await setup.lab.down();
      throw error;
    }
  }

  sh(script: string): Promise<string> {
    return this.lab.run("n1", ["sh", "-ec", script], minutes(10));
  }

  async addHardDisks(count: number, node = "n1"): Promise<string[]> {
    const disks = await this.lab.disk(node, "16G", count);
    this.hardDisks.push(...disks);
    for (const disk of disks) {
      this.#hostOfDisk.set(disk, node);
      await this.lab.fault(node, disk, "hard-disk");
    }
    return disks;
  }

  /** Without their delays, the disks are quick to fill. */
  async setSlow(isSlow: boolean): Promise<void> {
    for (const [disk, node] of this.#hostOfDisk)
      await this.lab.fault(node, disk, isSlow ? "hard-disk" : "none");
  }

  /** The directory of the result is on a mount of CephFS. */
  async createShare(protocol: Place["protocol"]): Promise<Place> {
    const nfs = "microceph enable nfs --cluster-id shares --v4-min-version 0";
    const path = await this.sh(`{ ${protocol === "nfs" ? nfs : ":"}
      microceph share create ${protocol} --no-vip --recycle-bin none ${protocol === "nfs" ? "--nfs --client 127.0.0.1" : ""}; } >&2
      ceph fs subvolume getpath shares ${protocol} --group_name microceph-shares`);
    const port = protocol === "smb" ? 445 : 2049;
    return { protocol, share: protocol, port, directory: `/run/cephfs${path.trim()}` };
  }

  /** Runs a script while CephFS is mounted. The mount ends afterwards, because it would hold capabilities. */
  async withMount(script: string): Promise<void> {
    await this.sh(`mkdir -p /run/cephfs; ceph-fuse /run/cephfs >/dev/null 2>&1 </dev/null
      (${script}); umount /run/cephfs`);
  }

  /**
   * Makes every Samba on the host accept at most 1 MiB in a request, which is what Windows and macOS send. smbclient
   * would send 8 MiB, which hides the cost of each request.
   */
  async limitRequests(): Promise<void> {
    await this.sh(`for config in ${nodeStateDir}/data/smb/samba/smb.conf ${nodeStateDir}/by-hand/*/smb.conf; do
      [ ! -e $config ] || sed -i '/^\\[global\\]/a smb2 max write = 1048576\\nsmb2 max read = 1048576' $config
    done`);
  }

  /** Returns the seconds that the workload took. */
  async run(place: Place, workload: Workload, directory: string, count: number): Promise<number> {
    const login = { server: "127.0.0.1", user: "alice", password: passwordOf("alice") };
    const fields = JSON.stringify({ ...place, ...login, ...(place.isLocal && { local: place.directory }) });
    const command = [sambaPython(), "-B", join(import.meta.dirname, "share-work.py"), fields, workload];
    return Number(await this.lab.run("n1", [...command, `/${directory}`, `${count}`], minutes(5)));
  }
}
