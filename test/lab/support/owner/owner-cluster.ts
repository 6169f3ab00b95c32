import { expect } from "vitest";
import type { ConfiguredDisk } from "#api/contract/disks.ts";
import type { UpOptions } from "#scripts/lab/lab-hosts.ts";
import { BackupHost } from "../backup-data.ts";
import { defaultRuleOf, LabCluster, minutes } from "../cluster.ts";
import { LabIncidents } from "../incidents.ts";
import { Lab } from "../lab.ts";
import { addUser, SmbClient } from "../smb-client.ts";
import { usageOf } from "../used-cluster.ts";

const mib = 2 ** 20;
const fileBytes = 2 * mib + 1;
/** Filling stops before any OSD passes this ratio, so the cluster starts well below Ceph's nearfull ratio. */
const fullestAtStart = 0.78;
const firstNote = "the note that only the snapshot has";

export const user = "alice";
export const share = "photos";
export const sharePool = "cephfs.shares.data";
/** The backup target, and its repository on `OwnerCluster.backupHost`. */
export const target = { name: "usb", path: "/mnt/usb/backup" };

export interface OwnerOptions {
  /** The sizes in MiB, at least 512, of the disks of n1, n2 and so on. */
  readonly disks?: Readonly<Record<string, readonly number[]>>;
  /** The share of the raw capacity to fill (default: 0.6). */
  readonly fill?: number;
  /** The size of the backup disk on n1 (default: 2G), or null for a cluster without backups. */
  readonly backupDisk?: string | null;
  /** Symptoms that the owner lives with. An incident that has no others counts as healthy. */
  readonly ignored?: readonly string[];
  readonly lab?: UpOptions;
}

/** SHA-256 checksums by path in the share. */
export type Checksums = Record<string, string>;

/** Parses the output of sha256sum for paths that begin with `./`. */
export function checksumsIn(listing: string): Checksums {
  return Object.fromEntries(
    [...listing.matchAll(/^(\w+) {2}\.\/(.+)$/gm)].map(([, sum, path]) => [path, sum]),
  );
}

/** An owner's cluster after some years: unequal disks that are 60 % full, a share, a snapshot and a backup. */
export class OwnerCluster {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  readonly incidents: LabIncidents;
  readonly backupHost: BackupHost;
  /** What the share must contain. A test that changes files on purpose updates it. */
  readonly files: Checksums = {};
  /** The host on which the owner types, and on which the SMB client runs. A test that stops it chooses another one. */
  terminal = "n1";
  #address = "";
  #writes = 0;

  private constructor(lab: Lab, ignored: readonly string[]) {
    this.lab = lab;
    this.cluster = new LabCluster(lab);
    this.incidents = new LabIncidents(this.cluster, ignored);
    this.backupHost = new BackupHost(lab, "n1");
  }

  static async up(purpose: string, options: OwnerOptions = {}): Promise<OwnerCluster> {
    const { disks = { n1: [704], n2: [640], n3: [768] }, fill = 0.6, backupDisk = "2G" } = options;
    const lab = await Lab.up(purpose, { ...options.lab, nodes: Object.keys(disks).length });
    const owner = new OwnerCluster(lab, options.ignored ?? []);
    try {
      await owner.#addDisks(disks);
      await owner.#createShare();
      await owner.#fill(fill);
      await owner.smb.write(user, share, "notes.txt", firstNote);
      await owner.cluster.run("n1", "snapshot", "create", share, "first");
      await owner.smb.run(user, share, "del notes.txt");
      if (backupDisk !== null) await owner.#backUp(backupDisk);
      return owner;
    } catch (error) {
      await owner.down();
      throw error;
    }
  }

  down(): Promise<void> {
    return this.lab.down();
  }

  get smb(): SmbClient {
    return new SmbClient(this.lab, this.terminal, this.#address);
  }

  /** Writes new files by SMB, which are named `DIRECTORY/0000.jpg` and so on. */
  async write(directory: string, count: number, bytes = fileBytes): Promise<void> {
    const create = `mkdir -p ${directory}; head -c ${count * bytes} /dev/urandom |
      split -d -a 4 -b ${bytes} --additional-suffix .jpg - ${directory}/`;
    Object.assign(this.files, await this.#transfer(create, "mput *"));
  }

  /** Reads every file by SMB. */
  read(): Promise<Checksums> {
    return this.#transfer("", "mget *");
  }

  /** Writes one more file, and compares all files and the snapshot's note. Only the connection is tried again. */
  async compare(): Promise<void> {
    const connect = ["timeout", "10", ...this.smb.command(user, share), "-c", "ls"];
    await this.lab.waitFor("the share to answer", () => this.lab.run(this.terminal, connect), {
      ...minutes(2),
      everyMs: 1000,
    });
    await this.write(`later-${++this.#writes}`, 1, 100_000);
    const isVisible = ([path]: [string, string]): boolean => !path.startsWith(".") && !path.startsWith("#");
    expect(Object.fromEntries(Object.entries(await this.read()).filter(isVisible))).toEqual(this.files);
    expect(await this.smb.previousVersions(user, share, "notes.txt", "album-1")).toContain(firstNote);
  }

  /** The name of an object in `sharePool` that holds the contents of a file, and whose primary is the host's first OSD. */
  async objectServedBy(node: string): Promise<string> {
    const { osd } = await this.diskOn(node);
    const names = await this.cluster.rados(this.terminal, ["-p", sharePool, "ls"]);
    for (const name of names.split("\n").sort().reverse().slice(2)) {
      const map = ["osd", "map", sharePool, name];
      const placed = await this.cluster.cephJson<{ acting_primary: number }>(this.terminal, ...map);
      if (placed.acting_primary === osd) return name;
    }
    throw new Error(`osd.${osd} is the primary of no object`);
  }

  /** The host's first OSD. */
  async diskOn(node: string): Promise<ConfiguredDisk> {
    const disk = (await this.lab.cephStatus(this.terminal)).disks.find(({ location }) => location === node);
    if (disk === undefined) throw new Error(`${node} has no OSD`);
    return disk;
  }

  /** Runs a script and then a command of smbclient in an empty directory, and returns that directory's checksums. */
  async #transfer(script: string, command: string): Promise<Checksums> {
    const transfer = `d=$(mktemp -d); trap 'rm -r "$d"' EXIT; cd "$d"; ${script}
      "$@" -c 'recurse; prompt; ${command}' >&2; find . -type f -exec sha256sum {} +`;
    const line = ["sh", "-ec", transfer, "sh", ...this.smb.command(user, share)];
    const { exitCode, stdout, stderr } = await this.lab.exec(this.terminal, line, minutes(5));
    // Creating a directory that exists already is no failure.
    const errors = stderr.split("\n").filter((one) => /NT_STATUS_(?!OBJECT_NAME_COLLISION)/.test(one));
    expect({ exitCode, errors }, stderr.slice(-500)).toEqual({ exitCode: 0, errors: [] });
    return checksumsIn(stdout);
  }

  async #addDisks(disks: Readonly<Record<string, readonly number[]>>): Promise<void> {
    const hosts = Object.keys(disks);
    const attach = async (host: string): Promise<string[]> => {
      const paths: string[] = [];
      for (const size of disks[host] ?? []) paths.push(...(await this.lab.disk(host, `${size}M`)));
      return paths;
    };
    if (hosts.length < 3) {
      await this.cluster.run("n1", "cluster", "bootstrap");
      await this.cluster.formed(hosts);
      for (const host of hosts) {
        await this.cluster.run(host, "waitready", "--timeout", "180");
        await this.cluster.run(host, "disk", "add", ...(await attach(host)));
      }
      return;
    }
    await this.cluster.formedWithDisks(hosts, attach);
    await this.cluster.waitForCeph(
      "n1",
      "copies on three hosts",
      async (query) => (await defaultRuleOf(query)).name === "microceph_auto_host",
      { ...minutes(3), everyMs: 1000 },
    );
  }

  async #createShare(): Promise<void> {
    this.#address = (await this.lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    await addUser(this.lab, "n1", user);
    await this.cluster.run(
      "n1",
      "share",
      "create",
      share,
      "--vip",
      `${this.#address}/24`,
      "--recycle-bin",
      "none",
    );
  }

  /** Writes in two steps, because only the first one shows how much of each file the fullest OSD receives. */
  async #fill(ratio: number): Promise<void> {
    const usage = () => this.cluster.waitForCeph("n1", "the OSDs' usage", usageOf, minutes(1));
    const total = (values: readonly number[]): number => values.reduce((sum, one) => sum + one, 0);
    const before = await usage();
    const size = Number(await this.cluster.ceph("n1", "config", "get", "mon", "osd_pool_default_size"));
    const rawBytes = total(before.map(({ sizeBytes, usedBytes }) => ratio * sizeBytes - usedBytes));
    const count = Math.max(2, Math.floor(rawBytes / size / fileBytes));
    const first = Math.ceil(count / 2);
    await this.write("album-1", first);
    const after = await this.cluster.waitForCeph(
      "n1",
      "the OSDs to report the new data",
      async (query) => {
        const now = await usageOf(query);
        const grown = total(now.map(({ usedBytes }, index) => usedBytes - (before[index]?.usedBytes ?? 0)));
        return grown >= 0.95 * first * size * fileBytes && now;
      },
      { ...minutes(1), everyMs: 1000 },
    );
    const fitting = after.map(({ sizeBytes, usedBytes }, index) => {
      const perFile = Math.max(1, usedBytes - (before[index]?.usedBytes ?? 0)) / first;
      return Math.floor((fullestAtStart * sizeBytes - usedBytes) / perFile);
    });
    await this.write("album-2", Math.max(1, Math.min(count - first, ...fitting)));
  }

  async #backUp(diskSize: string): Promise<void> {
    await this.backupHost.attachDisk(diskSize);
    await this.backupHost.sh(`microceph backup target add ${target.name} ${target.path}`);
    await this.backupHost.useCheapKey(target.path);
    await this.backupHost.sh("microceph backup run");
  }
}
