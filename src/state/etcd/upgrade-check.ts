const upgradeAdvice = "install etcd 3.5.26, or a later 3.5, and start microcephd once with that version";

/**
 * Why the installed version must not take over data that `before` ran with last; null when nothing is against it, or
 * that is not known. etcd goes one minor version at a time, and never back; and with 3.6, voters that were learners once
 * may come back as learners where 3.5.26 has not mended their record (etcd.io, "How to prevent a common failure when
 * upgrading etcd v3.5 to v3.6"). Here all voters but the first were.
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
