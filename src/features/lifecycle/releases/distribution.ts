// How a rollout gets its package onto the members (docs/design/updates.md).

import { MicrocephError } from "#errors/microceph-error.ts";
import type { MemberWork } from "#node/define-job.ts";
import type { NamedMember } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { ownArchitecture } from "#version/architecture.ts";
import { checkSource } from "./check.ts";
import { clusterBuild, missingArchitecture, versionRefusal } from "./choice.ts";
import type { FetchRequest, ReleaseSummary } from "./contract.ts";
import { fileName } from "./file-store.ts";
import { awaitRecord, fileStoreOf, obtainPackage, requireVersionSteps } from "./local-package.ts";
import { combinedError, type MemberFailure } from "./member-errors.ts";
import { type AllowedSeries, nextRelease, unapprovedSeriesIn } from "./offer.ts";
import { type Inventory, inventories, inventoryOf } from "./origins.ts";
import { storeOwnPackage } from "./own-package.ts";
import { type MemberVersions, memberVersions, packageRecords, recordPackage } from "./records.ts";
import { requireNotHeld, requireSource, updateSettings } from "./settings.ts";

type Work = Pick<MemberWork, "cluster" | "signal" | "report" | "isCancelled">;

/** A download over a slow connection can take hours. A stalled transfer has its own, shorter timeout. */
const transferMs = 12 * 3_600_000;

/**
 * Checks the repository, and returns the signed build that an update should install next, which the members may already
 * run. If the check fails, members can still catch up with the cluster's version. Throws UPDATES_HELD, NO_RELEASE,
 * RELEASE_REFUSED or the error of the check.
 */
export async function obtainRelease(
  { cluster, signal, report }: Work,
  series: AllowedSeries = "any",
): Promise<string> {
  requireNotHeld(cluster);
  requireSource(cluster);
  report(0, "checking for a new release");
  await checkSource(cluster, signal).catch((error: unknown) => {
    const { next, behind } = nextRelease(cluster, series);
    const isHeldByMembers = packageRecords(cluster).some(({ build }) => build === next?.build);
    if (signal.aborted || behind.length === 0 || !isHeldByMembers) throw error;
  });
  const members = memberVersions(cluster);
  const { next, refusal, behind } = nextRelease(cluster, series);
  const awaitsRestart = next !== null && unapprovedSeriesIn(cluster, next).length > 0;
  // The cluster must not appear to be up to date while it cannot install a newer release.
  if (refusal !== null && behind.length === 0 && !awaitsRestart) throw refusal;
  if (next === null) {
    const { channel } = updateSettings(cluster);
    throw new MicrocephError(
      "NO_RELEASE",
      `the channel ${channel} has no update for the cluster's build ${clusterBuild(members) ?? "(unknown)"}`,
    );
  }
  recordPackage(cluster, next);
  return next.build;
}

/** Takes root's own package from a file, and returns its build. Throws UPDATES_HELD, USAGE, RELEASE_REFUSED or DISK_FULL. */
export async function importPackage({ cluster, signal, report }: Work, path: string): Promise<string> {
  requireNotHeld(cluster);
  report(0, `reading ${path}`);
  const own = await storeOwnPackage(fileStoreOf(cluster), path, signal);
  requireInstallable(memberVersions(cluster), own);
  const known = packageRecords(cluster).find(({ build, index }) => build === own.build && index === null);
  // The packages of a cluster with several architectures are imported one after the other.
  const others = known?.packages.filter((one) => one.architecture !== own.packages[0]?.architecture) ?? [];
  recordPackage(cluster, { ...own, packages: [...own.packages, ...others], index: null });
  return own.build;
}

/**
 * Afterwards each of the members has verified its own copy of the build's package, and has found nothing that prevents
 * its installation. Otherwise the error names the member and the cause.
 */
export async function distribute(work: Work, build: string, members: readonly NamedMember[]): Promise<void> {
  const { cluster, signal, report } = work;
  requireNotHeld(cluster);
  if (members.length === 0) return;
  const record = await awaitRecord(cluster, build, signal);
  const versions = memberVersions(cluster).filter(({ id }) => members.some((member) => member.id === id));
  requireInstallable(versions, record);
  const targets = await Promise.all(members.map((member) => inventoryOf(cluster, member, signal)));
  const groups = [...Map.groupBy(targets, ({ architecture }) => architecture)].map(
    ([architecture, group]) => {
      const found = record.packages.find((one) => one.architecture === architecture);
      if (found === undefined) throw missingArchitecture(record, architecture);
      return { group, request: { build, architecture, sha256: found.sha256 } };
    },
  );
  let done = 0;
  const fetchOn = async ({ member }: Inventory, body: FetchRequest): Promise<MemberFailure | null> => {
    const show = (step: string): void => {
      if (work.isCancelled?.()) throw new MicrocephError("CANCELLED", "the update was cancelled");
      report(Math.floor((100 * done) / targets.length), `${member.name}: ${step}`);
    };
    show("getting the package");
    const options = { deadlineMs: transferMs, signal };
    try {
      await runJobOn(cluster, member.id, requestFor("fetchUpdatePackage", body), options, show);
      return null;
    } catch (error) {
      signal.throwIfAborted();
      if (work.isCancelled?.()) throw error;
      return { name: member.name, error };
    }
  };
  for (const { group, request } of groups) {
    const online = await inventories(cluster, signal);
    if (!online.some(({ files }) => files.includes(fileName({ type: "deb", sha256: request.sha256 })))) {
      // The repository may be within reach of only one member, which need not have this architecture.
      const others = online.filter(({ member }) => !group.some((one) => one.member.id === member.id));
      await firstSuccess(build, [...group, ...others], (one) => fetchOn(one, { ...request, install: false }));
    }
    for (const target of group) {
      const failure = await fetchOn(target, { ...request, install: true });
      if (failure !== null) throw combinedError(`${build} cannot be installed`, [failure]);
      done += 1;
    }
  }
}

async function firstSuccess(
  build: string,
  candidates: readonly Inventory[],
  fetchOn: (candidate: Inventory) => Promise<MemberFailure | null>,
): Promise<void> {
  const failures: MemberFailure[] = [];
  for (const candidate of candidates) {
    const failure = await fetchOn(candidate);
    if (failure === null) return;
    failures.push(failure);
  }
  throw combinedError(`no member could get the package of ${build}`, failures);
}

function requireInstallable(members: readonly MemberVersions[], release: ReleaseSummary): void {
  const [refusal] = members.flatMap((member) => versionRefusal(member, release) ?? []);
  if (refusal !== undefined) throw refusal;
}

/** Verifies this member's copy of a build again, fetches it if it is missing or damaged, and returns its path. */
export async function verifiedPackage(
  cluster: MemberContext,
  build: string,
  signal: AbortSignal,
): Promise<string> {
  const record = await awaitRecord(cluster, build, signal);
  const { path, release } = await obtainPackage(cluster, record, ownArchitecture, signal);
  requireVersionSteps(cluster, release);
  return path;
}
