// This member's copies of packages.

import { MicrocephError } from "#errors/microceph-error.ts";
import { installObstacle } from "#features/lifecycle/host-updates/host-task.ts";
import { mayRun, say } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { defineJob } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { pollUntil } from "#process/wait-until.ts";
import { runningBuild } from "#version/build.ts";
import { isEarlierBuild } from "#version/build-order.ts";
import { listPaths } from "./channels.ts";
import { missingArchitecture, versionRefusal } from "./choice.ts";
import { fetchRequest, type ReleaseSummary, releaseEndpoints } from "./contract.ts";
import { FileStore, fileName, type StoredFile } from "./file-store.ts";
import { memberOrigins, originAt } from "./origins.ts";
import { readList } from "./read-channel.ts";
import { lastCheck, memberVersions, type PackageRecord, packageRecords } from "./records.ts";
import { requireSource, sourceOf } from "./settings.ts";
import { verifyIndex } from "./signature.ts";

export function fileStoreOf({ options }: Pick<MemberContext, "options">): FileStore {
  return new FileStore(options.settings.stateDir);
}

/** Waits for the document, because another member may just have recorded the build. Throws NO_RELEASE. */
export async function awaitRecord(
  cluster: MemberContext,
  build: string,
  signal: AbortSignal,
  sha256?: string,
): Promise<PackageRecord> {
  const matches = (record: PackageRecord): boolean =>
    record.build === build && (sha256 === undefined || record.packages.some((one) => one.sha256 === sha256));
  const options = { deadlineMs: 15_000, intervalMs: 200, signal };
  const found = await pollUntil(async () => packageRecords(cluster).find(matches), options);
  if (found !== undefined) return found;
  throw new MicrocephError("NO_RELEASE", `the members do not hold a package of ${build}`, {
    hint: say`${mayRun("runUpdate")} to install the newest release, or install that package with apt`,
  });
}

/**
 * Returns a verified local copy of a recorded package. For a signed release, the record supplies only the signed index:
 * the hash and the versions come from the list that this member has verified with the trusted key.
 */
export async function obtainPackage(
  cluster: MemberContext,
  record: PackageRecord,
  architecture: string,
  signal: AbortSignal,
  onProgress?: (percent: number, step: string) => void,
): Promise<{ readonly path: string; readonly release: ReleaseSummary }> {
  const store = fileStoreOf(cluster);
  const fetch = (file: StoredFile, inRepository: readonly string[] = []): Promise<string> => {
    const location = sourceOf(cluster)?.location;
    const repository = location ? inRepository.map((path) => originAt(`${location}/${path}`)) : [];
    let reported = -1;
    return store.obtain(
      file,
      async () => [...(await memberOrigins(cluster, fileName(file), signal)), ...repository],
      signal,
      (bytes, from) => {
        // Each report is written to the disk.
        const percent = 5 * Math.floor((20 * bytes) / file.size);
        if (file.type !== "deb" || percent === reported) return;
        reported = percent;
        onProgress?.(percent, `copied ${formatBytes(bytes)} of ${formatBytes(file.size)} from ${from}`);
      },
    );
  };
  let release: ReleaseSummary = record;
  let paths = new Map<string, string[]>();
  if (record.index !== null) {
    const { stateDir } = cluster.options.settings;
    const { list } = await verifyIndex(record.index, requireSource(cluster).key, stateDir, signal);
    const releases = await readList(
      await fetch({ type: "json", ...list }, listPaths(record.index.channel, list.sha256)),
    );
    const listed = releases.find(({ version }) => version === record.build);
    if (listed === undefined)
      throw new MicrocephError("UPDATE_UNVERIFIED", `the signed list of releases lacks ${record.build}`);
    release = { ...listed, build: listed.version };
    paths = new Map(listed.packages.map((one) => [one.architecture, [one.file]]));
  }
  const found = release.packages.find((one) => one.architecture === architecture);
  if (found === undefined) throw missingArchitecture(release, architecture);
  const file = { type: "deb", sha256: found.sha256, size: found.size } as const;
  await store.prune([fileName(file), ...neededFiles(cluster)], true);
  return { path: await fetch(file, paths.get(architecture)), release };
}

/** Throws RELEASE_REFUSED if a release is older than this member's build, or skips a step of its Ceph or etcd. */
export function requireVersionSteps({ deps }: MemberContext, release: ReleaseSummary): void {
  const { ceph, etcd } = deps.versions;
  const refusal = versionRefusal({ name: "this member", build: runningBuild, ceph, etcd }, release);
  if (refusal !== null) throw refusal;
}

export const fetchJob = defineJob({
  kind: "update-fetch",
  topic: null,
  request: fetchRequest,
  result: releaseEndpoints.fetchUpdatePackage.result,
  needs: "member",
  async run({ build, architecture, sha256, install }, { cluster, signal, report }) {
    const record = await awaitRecord(cluster, build, signal, sha256);
    const { path, release } = await obtainPackage(cluster, record, architecture, signal, report);
    if (!install) return null;
    requireVersionSteps(cluster, release);
    report(99, "checking that the package can be installed");
    const obstacle = await installObstacle(cluster, path);
    if (obstacle !== null) throw new MicrocephError("RELEASE_REFUSED", obstacle);
    return null;
  },
});

/** The list of the last check, and the files of each recorded build that some member runs or can still install. */
function neededFiles(cluster: MemberContext): string[] {
  const members = memberVersions(cluster);
  const records = packageRecords(cluster).filter(
    (record) => !members.every(({ build }) => build !== null && isEarlierBuild(record.build, build)),
  );
  const indexes = [lastCheck(cluster)?.success?.index, ...records.map(({ index }) => index)];
  return [
    ...indexes.flatMap((index) => (index ? fileName({ type: "json", sha256: index.list }) : [])),
    ...records.flatMap(({ packages }) => packages.map(({ sha256 }) => fileName({ type: "deb", sha256 }))),
  ];
}

export function hourlyPruning(cluster: MemberContext): Reconciler {
  const { steadyNow } = cluster.deps;
  // The first run waits too, because the document of a member that has just started may be out of date.
  let prunedAt = steadyNow();
  return {
    triggers: [],
    failureMessage: "could not delete the packages of earlier updates",
    run: async () => {
      if (steadyNow() - prunedAt < 3_600_000) return;
      prunedAt = steadyNow();
      await fileStoreOf(cluster).prune(neededFiles(cluster));
    },
  };
}
