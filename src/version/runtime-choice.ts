/** A directory that provides Ceph, and the versions in it, such as `20.2.4`. */
export interface CephInstallation {
  readonly runtime: string;
  /** Empty if the version could not be determined. */
  readonly ceph: string;
  /** Known only for a bundled runtime. */
  readonly etcd?: string;
}

export interface RuntimeFacts {
  /** What the installed package offers: its own runtime, or the distribution's Ceph. */
  readonly installed: CephInstallation;
  /** What this member has used so far; null on a node that belongs to no cluster. */
  readonly previous: (CephInstallation & { readonly exists: boolean }) | null;
}

export interface RuntimeChoice {
  readonly active: CephInstallation;
  /** An installed runtime that only `cluster upgrade run` may activate. */
  readonly pending: CephInstallation | null;
}

/** Ceph upgrades its stores from at most two releases back. */
export const longestLeap = 2;

/**
 * Decide which runtime a node starts Ceph from. Ceph converts its stores when a newer release first opens them, and it
 * cannot go back, so installing a package or rebooting never changes the release. Fixes within a release apply at once.
 * @returns null if no runtime on this node can open its stores
 */
export function chooseRuntime({ installed, previous }: RuntimeFacts): RuntimeChoice | null {
  const useInstalled = { active: installed, pending: null };
  if (previous === null || previous.runtime === installed.runtime) return useInstalled;
  const { exists, ...kept } = previous;
  const leap = majorOf(installed.ceph) - majorOf(previous.ceph);
  // Without the previous runtime no daemon can start, so any release that can open the stores is better.
  if (!exists) return previous.ceph === "" || (leap >= 0 && leap <= longestLeap) ? useInstalled : null;
  // etcd cannot go back to an earlier minor version either.
  const minorOf = (version = ""): string => version.split(".").slice(0, 2).join(".");
  const olderEtcd = installed.etcd !== undefined && isOlder(minorOf(installed.etcd), minorOf(previous.etcd));
  if (olderEtcd || isOlder(installed.ceph, previous.ceph)) return { active: kept, pending: null };
  return leap === 0 ? useInstalled : { active: kept, pending: installed };
}

function isOlder(version: string, other: string): boolean {
  return version.localeCompare(other, "en", { numeric: true }) < 0;
}

/** The number of a Ceph release: 20 for `20.2.4`. */
export function majorOf(version: string): number {
  return Number.parseInt(version, 10);
}
