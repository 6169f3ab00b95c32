import { minDomains } from "#ceph/plan/failure-domain.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { Recommendation } from "./contract.ts";
import { type Disk, type HostHardware, totalBytes } from "./hardware.ts";

const gib = 2 ** 30;
/** Ceph recommends a DB of 1 % to 4 % of the data device. */
const dbShare = { least: 0.01, most: 0.04 };
/** A flash disk with less than this share of its host's hard disks would make a very small pool. */
const leastPoolShare = 0.1;
/** Memory cards and USB disks are too slow or too easily disconnected, and other types may be virtual. */
const unsuitableTypes = ["usb", "mmc", "other"];

interface FreeDisk extends Disk {
  readonly path: string;
}

export interface HostPlan {
  readonly host: HostHardware;
  /** The disks that become OSDs. */
  readonly added: readonly FreeDisk[];
  /** The flash disk that holds the databases of the added hard disks. */
  readonly db: { readonly disk: FreeDisk; readonly bytesEach: number } | null;
}

/** Decides for each available disk whether it becomes an OSD or holds the databases of hard disks. */
export function planDisks(hosts: readonly HostHardware[]): HostPlan[] {
  const hasNvmeClass = hosts.some(({ osds }) => osds.some(({ deviceClass }) => deviceClass === "nvme"));
  const freeOf = ({ free }: HostHardware): FreeDisk[] =>
    free
      // The path becomes part of an expression in quotes.
      .filter(({ type, path }) => !unsuitableTypes.includes(type) && /^[\w@%+:,./-]+$/.test(path))
      .map(({ path, sizeBytes, type, rotational }) => {
        const flashClass = type === "nvme" && hasNvmeClass ? "nvme" : "ssd";
        return { path, bytes: sizeBytes, deviceClass: rotational ? "hdd" : flashClass };
      });
  const isFlash = ({ deviceClass }: Disk): boolean => deviceClass !== "hdd";
  const flashHosts = hosts.filter((host) => [...host.osds, ...freeOf(host)].some(isFlash)).length;

  return hosts.map((host): HostPlan => {
    const free = freeOf(host);
    const hardDisks = free.filter((disk) => !isFlash(disk));
    const flash = free.filter(isFlash).sort((a, b) => a.bytes - b.bytes);
    const largest = Math.max(0, ...hardDisks.map(({ bytes }) => bytes));
    // A hundredth of the disk is left for the partition table and for alignment.
    const dbBytes = ({ bytes }: Disk): number =>
      Math.floor(Math.min((bytes * 0.99) / hardDisks.length, largest * dbShare.most) / gib) * gib;
    const disk = flash.find((one) => dbBytes(one) >= Math.max(gib, largest * dbShare.least));
    const isOnlyFlash = flash.length + host.osds.filter(isFlash).length === 1;
    const suitsPool = flashHosts >= minDomains && totalBytes(flash) >= totalBytes(hardDisks) * leastPoolShare;
    if (disk === undefined || (isOnlyFlash && suitsPool)) return { host, added: free, db: null };
    return { host, added: free.filter((one) => one !== disk), db: { disk, bytesEach: dbBytes(disk) } };
  });
}

export function diskRecommendations(plans: readonly HostPlan[]): Recommendation[] {
  const withDb = plans.flatMap(({ host, added, db }): Recommendation[] => {
    if (db === null) return [];
    const paths = added.filter(({ deviceClass }) => deviceClass === "hdd").map(({ path }) => `'${path}'`);
    const matches = `--osd-match "in(@devnode,${paths.join(",")})" --db-match "eq(@devnode,'${db.disk.path}')"`;
    return [
      {
        topic: "db",
        text: `On ${host.name}, let the ${formatBytes(db.disk.bytes)} flash disk hold the databases of ${counted(paths.length, "hard disk")}, which speeds up small writes. If the flash disk fails, the OSDs on all those hard disks fail too.`,
        commands: [`${addCommand(host)} ${matches} --db-size ${db.bytesEach / gib}GiB`],
      },
    ];
  });
  const plain = plans
    .map(({ host, added, db }) => ({
      host,
      disks: added.filter(({ deviceClass }) => db === null || deviceClass !== "hdd"),
    }))
    .filter(({ disks }) => disks.length > 0);
  if (plain.length === 0) return withDb;
  const count = plain.reduce((sum, { disks }) => sum + disks.length, 0);
  const keepsFlash = plain.some(
    ({ disks }) => new Set(disks.map(({ deviceClass }) => deviceClass === "hdd")).size > 1,
  );
  const why = keepsFlash
    ? " Create separate pools on the flash disks. That improves performance more than using the flash disks for the hard disks' databases."
    : "";
  const commands = plain.flatMap(({ host, disks }) =>
    // Ceph guesses `ssd` for an NVMe disk.
    [...Map.groupBy(disks, ({ deviceClass }) => deviceClass === "nvme")].map(
      ([isNvme, group]) =>
        `${addCommand(host)} ${isNvme ? "--class nvme " : ""}${group.map(({ path }) => path).join(" ")}`,
    ),
  );
  const text = `Add ${counted(count, "available disk")} on ${listed(plain.map(({ host }) => host.name))}.${why}`;
  return [...withDb, { topic: "disks", text, commands }];
}

function addCommand({ name }: HostHardware): string {
  return `microceph disk add --target ${shellWord(name)}`;
}
