import { type Content, clusterDataKinds } from "#ceph/disks/signature.ts";
import { leastDiskBytes, systemNumber } from "./layout.ts";

/** The media in the order in which the installer prefers them. */
const media = ["SSD", "hard disk", "eMMC"] as const;

/** An LVM or RAID member can contain an OSD. The installer cannot check that, because it opens no such volume. */
const preciousKinds = [...clusterDataKinds, "volume-member"] as const;

/** A whole disk, or one of its partitions. */
export interface Area {
  readonly path: string;
  /** Null for the whole disk. */
  readonly number: number | null;
  /** Null if the area is blank. */
  readonly content: Content | null;
  /** What a cluster loses, or may lose, with the old system in this area. */
  readonly clusterState: readonly string[];
}

export interface DiskFacts {
  readonly path: string;
  readonly model: string;
  readonly serial: string;
  readonly bytes: number;
  readonly medium: (typeof media)[number];
  /** False for a USB disk, an SD card and any other removable medium. */
  readonly isInternal: boolean;
  /** Why the disk cannot be read or written, such as "is read-only". */
  readonly fault: string | null;
  readonly areas: readonly Area[];
  /** True if the table has partitions that the kernel does not show, and that are therefore not among the areas. */
  readonly hasHiddenPartitions: boolean;
  readonly hasOwnLayout: boolean;
  readonly installation: "finished" | "unfinished" | null;
}

/** What an installation on one disk does. */
export interface Plan {
  readonly disk: DiskFacts;
  /** The areas whose content is lost. With our own layout, the table and all other areas are kept. */
  readonly erased: readonly Area[];
  /** Why the disk cannot be used; null if it can. */
  readonly refusal: string | null;
}

export interface Decision {
  /** One plan for each disk. */
  readonly plans: readonly Plan[];
  /** The plan that needs no consent; null if a person must choose. */
  readonly unattended: Plan | null;
}

/** Decides what may be done with a machine's disks. The stick must not be among them. */
export function decide(disks: readonly DiskFacts[]): Decision {
  const plans = disks.map((disk): Plan => {
    const erased = disk.areas.filter(
      ({ number }) => !disk.hasOwnLayout || (number !== null && number <= systemNumber),
    );
    return { disk, erased, refusal: refusalOf(disk, erased) };
  });
  return { plans, unattended: unattendedPlan(plans) ?? null };
}

function refusalOf(
  { path, bytes, fault, areas, hasHiddenPartitions }: DiskFacts,
  erased: readonly Area[],
): string | null {
  if (fault !== null) return `It ${fault}.`;
  const howToErase = `To erase the whole disk on purpose, which can take hours, press Alt+F2 and run: blkdiscard --zeroout --force ${path}`;
  if (hasHiddenPartitions)
    return `Its partition table is damaged, so its contents are unknown. ${howToErase}`;
  if (bytes < leastDiskBytes) return `It is smaller than ${leastDiskBytes / 1e9} GB.`;
  // An OSD on the whole disk can leave the table of the disk's earlier use readable.
  const affected = areas.filter((area) => area.number === null || erased.includes(area));
  const precious = affected.find(({ content }) => preciousKinds.some((kind) => kind === content?.kind));
  return precious === undefined
    ? null
    : `${precious.path} may hold the only copy of somebody's data. ${howToErase}`;
}

function unattendedPlan(plans: readonly Plan[]): Plan | undefined {
  const installed = plans.filter(({ disk }) => disk.installation !== null);
  const [only] = installed;
  if (only !== undefined) {
    // The consent for an unfinished installation was given before its mark was written.
    const resumes =
      installed.length === 1 && only.disk.installation === "unfinished" && only.refusal === null;
    return resumes ? only : undefined;
  }
  const internal = plans.filter(({ disk }) => disk.isInternal);
  if (!internal.every(({ disk }) => isBlank(disk))) return undefined;
  const rank = ({ disk }: Plan): number => media.indexOf(disk.medium);
  return internal
    .filter(({ refusal }) => refusal === null)
    .sort((a, b) => rank(a) - rank(b) || a.disk.bytes - b.disk.bytes)[0];
}

export function isBlank({ fault, areas }: DiskFacts): boolean {
  return fault === null && areas.length === 1 && areas[0]?.content === null;
}
