/** Why an installed version of a program cannot take over from the version that a node has used. */
export interface UpgradeObstacle {
  readonly program: "Ceph" | "etcd";
  readonly from: string;
  readonly to: string;
  /** The versions that must run first, in order, such as `3.5.26 or a later 3.5`. Empty if `to` is a downgrade. */
  readonly steps: readonly string[];
}

/** Ceph upgrades its stores from at most two releases back. */
export const longestLeap = 2;

/**
 * By minor version of etcd 3, the patch level from which the next minor version may follow (etcd.io, "Upgrade etcd from
 * v3.5 to v3.6" and "from v3.6 to v3.7"). Before 3.5.26, voters that were once learners may become learners again, and
 * every voter of ours except the first was once a learner. etcd recommends 3.5.32 for its checks of the v2 store, which
 * we have never enabled.
 */
const etcdPatchBeforeNextMinor: Readonly<Record<number, number>> = { 5: 26, 6: 11 };

/** Null if Ceph `to` can open the stores of Ceph `from`, or if either version is unknown. */
export function cephObstacle(from: string, to: string): UpgradeObstacle | null {
  const steps: string[] = [];
  for (let release = majorOf(from) + longestLeap; release < majorOf(to); release += longestLeap) {
    steps.push(String(release));
  }
  return steps.length > 0 || majorOf(to) < majorOf(from) ? { program: "Ceph", from, to, steps } : null;
}

/**
 * Null if etcd `to` can open the data of etcd `from`, or if either version is unknown. etcd is upgraded one minor
 * version at a time, and cannot go back to an earlier minor version.
 */
export function etcdObstacle(from = "", to = ""): UpgradeObstacle | null {
  const [start, end] = [etcdNumbers(from), etcdNumbers(to)];
  if (start === undefined || end === undefined) return null;
  const steps: string[] = [];
  for (let minor = start.minor; minor < end.minor; minor += 1) {
    const patch = etcdPatchBeforeNextMinor[minor] ?? 0;
    if (minor > start.minor || start.patch < patch) steps.push(`3.${minor}.${patch} or a later 3.${minor}`);
  }
  return steps.length > 0 || end.minor < start.minor ? { program: "etcd", from, to, steps } : null;
}

/** The obstacle as a clause. */
export function obstacleReason({ program, from, to, steps }: UpgradeObstacle): string {
  return steps.length === 0
    ? `${program} ${from} cannot be downgraded to ${to}`
    : `${program} ${from} cannot be upgraded to ${to} in one step`;
}

/** What to install, in whole sentences. */
export function obstacleAdvice({ program, from, to, steps }: UpgradeObstacle): string {
  if (steps.length === 0) return `Install a package that provides ${program} ${from} or later.`;
  const finish = program === "Ceph" ? "upgrade the cluster to it" : "restart microcephd there";
  const rest = [...steps.slice(1), to].map((version) => `${program} ${version}`).join(", and then with ");
  return `First install a package that provides ${program} ${steps[0]} on every member, and ${finish}. When all members run that version, continue with ${rest}.`;
}

/** The number of a Ceph release: 20 for `20.2.4`. */
export function majorOf(version: string): number {
  return Number.parseInt(version, 10);
}

function etcdNumbers(version: string): { readonly minor: number; readonly patch: number } | undefined {
  const [, minor, patch] = /^3\.(\d+)\.(\d+)/.exec(version) ?? [];
  return minor === undefined ? undefined : { minor: Number(minor), patch: Number(patch) };
}
