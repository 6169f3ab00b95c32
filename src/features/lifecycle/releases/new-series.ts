import type { KnowsMembers } from "../../../node/member/member-roles.ts";
import { cephWarnings, confirmationAdvice, etcdWarnings } from "../../../version/series.ts";
import { nextRelease, unapprovedSeriesIn } from "./offer.ts";
import { readPackageFields } from "./own-package.ts";
import { memberVersions } from "./records.ts";

/** What the plan of an update says about a new series in the next release, or in the package at `path`. Throws USAGE. */
export async function newSeriesWarnings(
  cluster: KnowsMembers,
  path: string | undefined,
  signal: AbortSignal,
): Promise<string[]> {
  const release = path === undefined ? nextRelease(cluster).next : await readPackageFields(path, signal);
  if (release === null) return [];
  const series = unapprovedSeriesIn(cluster, release);
  if (series.length === 0) return [];
  const aboutCeph = new Set(memberVersions(cluster).flatMap(({ ceph }) => cephWarnings(ceph, release.ceph)));
  return [confirmationAdvice(series), ...aboutCeph, ...etcdWarnings(series)];
}
