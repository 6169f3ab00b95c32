import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { Debian, machineArchitecture } from "../../debian/debian.ts";
import { stableRelease } from "../../debian/tested.ts";
import { run } from "../run.ts";
import { readElves } from "../runtime/elf.ts";
import type { RunTool } from "../runtime/tools.ts";
import { unresolved } from "../runtime/unresolved.ts";

/** Debian 12 has glibc 2.36 and GCC 12. core24 has glibc 2.39 and GCC 14, so it runs whatever Debian 12 runs. */
const suite = "bookworm";

/** The packages of core24 that the snap may rely on. */
const packages: readonly string[] = `
  base-files bash coreutils dash debianutils e2fsprogs findutils grep gzip hostname libc-bin libstdc++6 mount sed tar
  util-linux`
  .trim()
  .split(/\s+/);

/** Directories that snap-confine and the snap's layouts expect in a base. */
const mountPoints: readonly string[] = `
  dev etc/alternatives home media mnt opt proc root run snap sys tmp usr/lib/firmware usr/lib/modules usr/lib/snapd
  usr/src var/lib/extrausers var/lib/snapd var/log var/snap var/tmp`
  .trim()
  .split(/\s+/);

/**
 * Build a tree that stands in for core24, which only the Snap Store distributes. The tree is cached in `work`.
 * @returns the tree's directory
 */
export function baseStandIn(work: string): string {
  const recipe = createHash("sha256")
    .update(readFileSync(import.meta.filename))
    .digest("hex");
  const tree = join(work, `base-${recipe.slice(0, 7)}`);
  if (existsSync(tree)) return tree;
  const next = `${tree}.new`;
  rmSync(next, { recursive: true, force: true });
  const archive = new Debian({
    directory: join(work, "base-archive"),
    architecture: machineArchitecture(),
    list: stableRelease(suite),
    report: console.error,
  }).open("mirror");
  archive.downloads.unpack(archive.fetch(packages), next);
  // core24 has a merged /usr. Debian 12 merges it only while the packages are installed.
  for (const directory of ["bin", "lib", "lib64", "sbin"].filter((name) => existsSync(join(next, name)))) {
    run("cp", ["-a", join(next, directory), join(next, "usr")]);
    rmSync(join(next, directory), { recursive: true });
    symlinkSync(`usr/${directory}`, join(next, directory));
  }
  for (const directory of mountPoints) mkdirSync(join(next, directory), { recursive: true });
  symlinkSync("/usr/lib/snapd/snapctl", join(next, "usr/bin/snapctl"));
  renameSync(next, tree);
  return tree;
}

/** Describe every library and symbol that a binary in `tree` needs and that neither `tree` nor `base` provides. */
export function missingFromBase(tree: string, base: string, runTool: RunTool): string[] {
  const staged = readElves(tree, runTool);
  return unresolved(staged, [...staged, ...readElves(join(base, "usr/lib"), runTool)]);
}
