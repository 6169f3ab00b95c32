// The list of a channel's releases, which is stored as `releases.json`, and the texts that are derived from it.
import { addedFixes } from "#features/lifecycle/releases/channels.ts";
import type { Release, SecurityFixes } from "#features/lifecycle/releases/release-list.ts";
import type { RuntimePackage } from "../package/runtime/inventory.ts";
import type { PackageFile } from "./package-file.ts";

/** The number of recent releases that a channel keeps, so that an owner can go back. */
const recentCount = 3;

/** Some web servers read a plus sign in a path as a space, GitHub renames such files, and an image's tag cannot have one. */
export function plainName(name: string): string {
  return name.replace(/[+~:]/g, "-");
}

/** The source packages from which these packages were built, as `NAME=VERSION`. */
export function sourcesOf(packages: readonly RuntimePackage[]): string[] {
  const sources = packages.flatMap((one) => [`${one.source}=${one.sourceVersion}`, ...one.builtUsing]);
  return [...new Set(sources)].sort();
}

/** The CVE IDs that `release` fixes and `earlier` does not, as `SOURCE: ID`. */
export function fixesSince(earlier: Release, release: Release): string[] {
  const fixes = release.packages.flatMap(({ architecture, knownFixes }) => {
    const before = earlier.packages.find((one) => one.architecture === architecture)?.knownFixes ?? {};
    return Object.entries(addedFixes(before, knownFixes));
  });
  return [...new Set(fixes.flatMap(([source, ids]) => ids.map((id) => `${source}: ${id}`)))].sort();
}

/** Describe packages of one version. */
export function releaseOf(files: readonly [PackageFile, ...PackageFile[]]): Release {
  const [{ version, manifest }] = files;
  const packages = files.map(({ architecture, size, sha256, control, bundled, fixes }) => {
    const file = `pool/microceph-mesh_${plainName(version)}_${architecture}.deb`;
    const contents = { sources: sourcesOf(bundled), knownFixes: fixes, newFixes: null };
    return { architecture, file, size, sha256, control, ...contents };
  });
  return { version, ceph: manifest.ceph, etcd: manifest.etcd, packages };
}

/**
 * A channel's releases, newest first, after `release` has been added. For each architecture, the channel keeps the recent
 * releases and the last release with each Ceph release and etcd minor version, because an upgrade cannot skip those.
 */
export function withRelease(earlier: readonly Release[], release: Release): Release[] {
  const packages = release.packages.map((one) => {
    const previous = earlier
      .flatMap(({ packages }) => packages)
      .find((old) => old.architecture === one.architecture);
    return {
      ...one,
      newFixes: previous === undefined ? null : addedFixes(previous.knownFixes, one.knownFixes),
    };
  });
  const all = [{ ...release, packages }, ...earlier];
  const step = ({ ceph, etcd }: Release): string => `${ceph.split(".")[0]} ${etcd.split(".", 2).join(".")}`;
  const isNeeded = (one: Release, architecture: string): boolean => {
    const built = all.filter(({ packages }) => packages.some((other) => other.architecture === architecture));
    return built.indexOf(one) < recentCount || built.find((other) => step(other) === step(one)) === one;
  };
  return all.filter((one) => one.packages.some(({ architecture }) => isNeeded(one, architecture)));
}

/** apt's `Packages` file for one architecture. */
export function packagesIndex(releases: readonly Release[], architecture: string): string {
  return releases
    .flatMap(({ packages }) => packages.filter((one) => one.architecture === architecture))
    .map(
      ({ control, file, size, sha256 }) =>
        `${control}\nFilename: ${file}\nSize: ${size}\nSHA256: ${sha256}\n\n`,
    )
    .join("");
}

/** The security fixes and the source packages of each release, for people to read. */
export function releaseNotes(channel: string, releases: readonly Release[]): string {
  const sections = releases.flatMap(({ version, ceph, etcd, packages }) =>
    packages.flatMap(({ architecture, newFixes, sources }) => [
      `## ${version} for ${architecture}\nThis package contains Ceph ${ceph} and etcd ${etcd}.`,
      `### Security fixes since the previous release\n${describeFixes(newFixes)}`,
      `### Source packages\n${sources.map((source) => `- ${source.replace("=", " ")}`).join("\n")}`,
    ]),
  );
  const introduction = [
    `# MicroCeph Mesh, channel ${channel}`,
    "The security fixes are the CVE IDs that are new in Debian's changelogs of the bundled packages.",
    "Debian keeps the source packages at https://snapshot.debian.org/package/.",
  ];
  return `${[introduction.join("\n"), ...sections].join("\n\n")}\n`;
}

function describeFixes(fixes: SecurityFixes | null): string {
  if (fixes === null) return "This is the channel's first release for this architecture.";
  const lines = Object.entries(fixes).map(([source, ids]) => `- ${source}: ${ids.join(", ")}`);
  return lines.length === 0 ? "Debian's changelogs name none." : lines.join("\n");
}
