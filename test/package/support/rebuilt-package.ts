import { readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readManifest } from "#process/runtime.ts";
import { run } from "#scripts/lab/run.ts";

const slow = { deadlineMs: 10 * 60_000 };

/**
 * A newer package with the same Ceph version in another runtime, as a rebuild after a fix in a library would give.
 * @returns the path of the package, below `directory`
 */
export async function rebuiltPackage(deb: string, directory: string): Promise<string> {
  const tree = join(directory, "rebuilt");
  await run("dpkg-deb", ["--raw-extract", deb, tree], slow);
  await renameRuntime(tree, join(tree, "opt/microceph/packaged"));
  await run("sed", ["-i", "s/^Version: .*/&.1/", join(tree, "DEBIAN/control")]);
  await run("dpkg-deb", ["-Zzstd", "-z1", "--build", tree, `${tree}.deb`], slow);
  return `${tree}.deb`;
}

/**
 * Give the runtime of an unpacked package or snap the ID `20-0000000`.
 * @returns the runtime's new prefix
 */
export async function renameRuntime(tree: string, runtime: string): Promise<string> {
  const prefix = readManifest(runtime)?.prefix ?? "";
  const other = prefix.replace(/-.*$/, "-0000000");
  const files = await run("grep", ["-rlF", "--exclude=*.pyc", prefix, runtime], slow);
  for (const file of files.trim().split("\n")) {
    writeFileSync(file, readFileSync(file, "latin1").replaceAll(prefix, other), "latin1");
  }
  const link = join(tree, "usr/lib/microceph-mesh/runtime");
  await run("ln", ["-sfn", readlinkSync(link).replace(prefix, other), link]);
  return other;
}
