// Resolves the packages of a tree for tree.sh, and writes an apt repository with just those to DIRECTORY/repository:
//   tree-packages.ts DIRECTORY CEPH_RELEASE PACKAGE…
import { hash } from "node:crypto";
import { linkSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Debian, machineArchitecture } from "../debian/debian.ts";
import type { Binary } from "../debian/package-list.ts";
import { describeUntested } from "../debian/report.ts";
import { type Resolution, resolvePackages } from "../debian/resolve.ts";
import { orExit } from "../debian/resolver-error.ts";
import { stableRelease, type TestedList, tested } from "../debian/tested.ts";
import { isBuiltFor } from "../package/runtime/contents.ts";

/** The older releases of Ceph are tested as the distributions have them. */
const olderReleases: Readonly<Record<string, TestedList>> = {
  18: stableRelease("trixie"),
  16: stableRelease("bookworm"),
};

/**
 * Samba's tools for the tests are only unpacked. Their backports require the stable release's Python as `python3`, so
 * installing them would give the lab an older Samba than the Debian package has.
 */
const sambaTools = [
  "samba-testsuite",
  // smbtorture needs libraries of the next two packages.
  "ctdb",
  "winbind",
  "python3-samba",
  "python3-ldb",
  "python3-talloc",
  "python3-tdb",
];

interface TreePackages extends Resolution {
  /** The names of the packages to install. */
  readonly requested: readonly string[];
  readonly unpacked: readonly Binary[];
}

function resolveInstalled(debian: Debian, packages: readonly string[]): TreePackages {
  const resolution = resolvePackages(debian, { packages, withEssentials: true, allowUntested: true });
  return { ...resolution, requested: packages, unpacked: [] };
}

/** Adds the tools of the chosen Samba, and the Python that they were built for. Returns null if any is unavailable. */
function withSambaTools(tree: TreePackages): TreePackages | null {
  const { archive, files: chosen } = tree;
  const samba = chosen.find(({ name }) => name === "samba");
  const list = samba && archive.lists.find((one) => one.byFile(samba.file) !== undefined);
  const unpacked = (samba && list?.builtWith(samba).filter(({ name }) => sambaTools.includes(name))) ?? [];
  const python = /lib(python3\.\d+)/.exec(unpacked.map(({ stanza }) => stanza).join())?.[1];
  if (
    python === undefined ||
    unpacked.length < sambaTools.length ||
    archive.downloads.fetch(unpacked).length > 0
  )
    return null;
  const added = [python, `lib${python}`];
  const files = archive.download(() =>
    archive.closure([...chosen.map(({ name }) => name), ...added], chosen),
  );
  return files && { ...tree, files, unpacked, requested: [...tree.requested, ...added] };
}

function resolveTree(debian: Debian, names: readonly string[]): TreePackages {
  const packages = names.filter((name) => isBuiltFor(debian.options.architecture, name));
  const others = packages.filter((name) => !sambaTools.includes(name));
  const unpacksTools = others.length < packages.length && debian.options.list.otherSuites.length > 0;
  return (
    (unpacksTools ? withSambaTools(resolveInstalled(debian, others)) : null) ??
    resolveInstalled(debian, packages)
  );
}

/**
 * Besides its packages, the repository has the files `requested`, `warnings` and `*.unpack`. It is not signed, because
 * the resolver has just verified every file.
 */
export function writeTreeRepository(debian: Debian, names: readonly string[], repository: string): void {
  const { archive, files, untested, currentAsOf, requested, unpacked } = resolveTree(debian, names);
  rmSync(repository, { recursive: true, force: true });
  mkdirSync(repository, { recursive: true });
  const link = (file: Binary, name: string): void =>
    linkSync(archive.downloads.path(file), join(repository, name));
  const write = (name: string, lines: readonly string[]): void =>
    writeFileSync(join(repository, name), lines.map((line) => `${line}\n`).join(""));

  for (const file of files) link(file, `${file.name}.deb`);
  for (const file of unpacked) link(file, `${file.name}.unpack`);
  const stanzas = files.map(
    ({ name, stanza }) => `${stanza.replace(/^Filename: .*/m, `Filename: ./${name}.deb`)}\n\n`,
  );
  const index = Buffer.from(stanzas.join(""), "latin1");
  writeFileSync(join(repository, "Packages"), index);
  write("Release", [
    `Codename: ${debian.options.list.suite}`,
    `Date: ${currentAsOf.toUTCString()}`,
    `SHA256:\n ${hash("sha256", index)} ${index.length} Packages`,
  ]);
  write("requested", requested);
  write("warnings", describeUntested(untested));
}

if (import.meta.main) {
  const [directory = "", release = "", ...names] = process.argv.slice(2);
  const report = (line: string): void => console.error(`setup: ${line}`);
  const debian = new Debian({
    directory,
    architecture: machineArchitecture(),
    list: olderReleases[release] ?? tested,
    report,
  });
  orExit(() => writeTreeRepository(debian, names, join(directory, "repository")));
}
