import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { LabError } from "./lab-error.ts";

/** Releases of Ceph whose programs a host of the lab can have, newest first. */
export const cephReleases = ["20", "18", "16"] as const;
export type CephRelease = (typeof cephReleases)[number];

export function isCephRelease(text: string): text is CephRelease {
  return cephReleases.some((release) => release === text);
}

/** The directory in which trees and the images of virtual machines are cached. */
export function treesDirectory(environment: NodeJS.ProcessEnv = process.env): string {
  return environment.MICROCEPH_LAB_TREES ?? "/var/cache/microceph-lab";
}

/** The release whose programs this process runs with (in-tree.sh): what a host has unless told otherwise. */
export function ownRelease(environment = process.env): CephRelease {
  const release = basename(environment.MICROCEPH_LAB_IN_TREE ?? "").replace("ceph-", "");
  if (isCephRelease(release)) return release;
  throw new LabError("USAGE", "the lab is started by its command: npm run -s lab -- help");
}

/** Where the programs of a release are; tree.sh makes them. Throws MISSING_PROGRAM. */
export function treeOf(release: CephRelease, environment = process.env): string {
  const tree = join(treesDirectory(environment), `ceph-${release}`);
  if (existsSync(join(tree, ".programs"))) return tree;
  throw new LabError(
    "MISSING_PROGRAM",
    `there are no programs of Ceph ${release} here; root brings them by: sh scripts/lab/tree.sh ${release}`,
  );
}
