// Finds the original packages of a build in the repository, in the members' stores, and on this host.
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { ownArchitecture } from "#version/architecture.ts";
import { channels } from "./channels.ts";
import type { ReleaseSummary } from "./contract.ts";
import { fileName } from "./file-store.ts";
import { keptPackage } from "./kept-package.ts";
import { fileStoreOf } from "./local-package.ts";
import { memberOrigins, originAt } from "./origins.ts";
import { readPackageFields } from "./own-package.ts";
import type { ServedPackage } from "./package-server.ts";
import { readReleases } from "./read-channel.ts";
import { packageRecords } from "./records.ts";
import { sourceOf, updateSettings } from "./settings.ts";

type PackageFile = ReleaseSummary["packages"][number];

export interface FoundPackage extends ServedPackage, PackageFile {
  /** The path in the repository; null if the repository lacks the file. */
  readonly file: string | null;
}

interface Search {
  readonly packages: readonly FoundPackage[];
  /** Why a place that might have a package has not delivered it. */
  readonly failures: readonly string[];
}

/** At most one package for each architecture. The files that root has named or the members have installed come first. */
export async function findPackages(
  cluster: MemberContext,
  build: string,
  { named, keptIn }: { readonly named: readonly PackageFile[]; readonly keptIn: string },
  signal: AbortSignal,
): Promise<Search> {
  const published = await publishedPackages(cluster, build, signal);
  const recorded = packageRecords(cluster).find((one) => one.build === build)?.packages ?? [];
  const found = new Map<string, FoundPackage>();
  const failures = [...published.failures];
  for (const one of [...named, ...recorded, ...published.packages]) {
    if (found.has(one.architecture)) continue;
    const listed = published.packages.find(({ sha256 }) => sha256 === one.sha256);
    const stored = { type: "deb", sha256: one.sha256, size: one.size } as const;
    // A published file is not copied to this member, because the new host will probably not ask this member for it.
    const origins = async () => (listed ? [] : memberOrigins(cluster, fileName(stored), signal));
    try {
      const location = await fileStoreOf(cluster).obtain(stored, origins, signal);
      if ((await readPackageFields(location, signal)).isRepacked)
        failures.push(`the stored package for ${one.architecture} was repacked from installed files`);
      else found.set(one.architecture, { ...one, location, file: listed?.file ?? null });
    } catch (error) {
      if (!isMicrocephError(error, "UPDATE_UNREACHABLE") && !isMicrocephError(error, "UPDATE_UNVERIFIED"))
        throw error;
      if (listed) found.set(one.architecture, listed);
      else failures.push(messageOf(error));
    }
  }
  if (!found.has(ownArchitecture)) {
    try {
      const kept = await keptPackage(keptIn, build, signal);
      if (kept === undefined)
        failures.push("this member has no copy of the file from which it was installed");
      else found.set(kept.architecture, { ...kept, file: null });
    } catch (error) {
      if (!isMicrocephError(error, "USAGE")) throw error;
      failures.push(messageOf(error));
    }
  }
  return { packages: [...found.values()], failures };
}

/** Every channel is read, because a cluster that follows `stable` may have been installed from `edge`. */
async function publishedPackages(
  cluster: MemberContext,
  build: string,
  signal: AbortSignal,
): Promise<Search> {
  const source = sourceOf(cluster);
  if (source === undefined) return { packages: [], failures: ["no repository is configured"] };
  const { stateDir } = cluster.options.settings;
  const lists = await Promise.allSettled(channels.map((one) => readReleases(source, one, stateDir, signal)));
  const listed = fulfilled(lists)
    .flatMap(({ releases }) => releases)
    .filter(({ version }) => version === build)
    .flatMap(({ packages }) => packages);
  const probes = await Promise.allSettled(
    [...new Map(listed.map((one) => [one.sha256, one])).values()].map(
      async ({ architecture, sha256, size, file }) => {
        const location = `${source.location}/${file}`;
        for await (const _ of originAt(location).read(0, signal)) break;
        return { architecture, sha256, size, file, location };
      },
    ),
  );
  signal.throwIfAborted();
  const followed = lists[channels.indexOf(updateSettings(cluster).channel)];
  const failure =
    followed?.status === "rejected" ? messageOf(followed.reason) : "the repository does not have it";
  return { packages: fulfilled(probes), failures: [failure] };
}

function fulfilled<T>(results: readonly PromiseSettledResult<T>[]): T[] {
  return results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
}
