import type { KnowsMembers } from "#node/member/member-roles.ts";
import { cephWarnings, confirmationAdvice, etcdWarnings } from "#version/series.ts";
import { nextRelease, unapprovedSeriesIn } from "./offer.ts";
import { readPackageFields } from "./own-package.ts";
import { memberVersions } from "./records.ts";

/**
 * What the plan of an update says about the next release, or about the package at `path`: its build, and any new series
 * in it. Throws USAGE.
 */
export async function plannedRelease(
  cluster: KnowsMembers,
  path: string | undefined,
  signal: AbortSignal,
): Promise<{ readonly build?: string; readonly warnings: string[] }> {
  const release = path === undefined ? nextRelease(cluster).next : await readPackageFields(path, signal);
  if (release === null) return { warnings: [] };
  const { build } = release;
  const series = unapprovedSeriesIn(cluster, release);
  if (series.length === 0) return { build, warnings: [] };
  const aboutCeph = new Set(memberVersions(cluster).flatMap(({ ceph }) => cephWarnings(ceph, release.ceph)));
  return { build, warnings: [confirmationAdvice(series), ...aboutCeph, ...etcdWarnings(series)] };
}
