const upgradeAdvice = "install etcd 3.5.26, or a later 3.5, and start microcephd once with that version";

/**
 * Returns the reason why the installed etcd must not run on data that was last used by the etcd version `before`.
 * Returns null if the installed etcd may run, or if either version is unknown.
 *
 * etcd can be upgraded only one minor version at a time, and cannot be downgraded. An upgrade to 3.6 must also pass
 * through 3.5.26 or later. Otherwise voters that were once learners may become learners again (etcd.io, "How to prevent
 * a common failure when upgrading etcd v3.5 to v3.6"). In our clusters, every voter except the first was once a
 * learner.
 */
export function etcdUpgradeObstacle(before: string | undefined, installed: string): string | null {
  const [from, to] = [numbersOf(before ?? ""), numbersOf(installed)];
  if (from === undefined || to === undefined) return null;
  const situation = `etcd ${installed} is installed, but this voter's data was written by etcd ${before}`;
  if (to.minor < from.minor) return `${situation}: etcd cannot be downgraded`;
  if (to.minor > from.minor + 1)
    return `${situation}: etcd must be upgraded one minor version at a time: ${upgradeAdvice}`;
  if (to.minor >= 6 && from.minor === 5 && from.patch < 26)
    return `${situation}: a direct upgrade could corrupt etcd's list of voters: ${upgradeAdvice}`;
  return null;
}

function numbersOf(version: string): { readonly minor: number; readonly patch: number } | undefined {
  const [, minor, patch] = /^3\.(\d+)\.(\d+)/.exec(version) ?? [];
  return minor === undefined ? undefined : { minor: Number(minor), patch: Number(patch) };
}
