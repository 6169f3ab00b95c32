import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../../scripts/lab/run.ts";
import { readManifest } from "../../../src/process/runtime.ts";

const slow = { deadlineMs: 10 * 60_000 };

/**
 * A newer package with the same Ceph version in another runtime, as a rebuild after a fix in a library would give.
 * @returns the path of the package, below `directory`
 */
export async function rebuiltPackage(deb: string, directory: string): Promise<string> {
  const tree = join(directory, "rebuilt");
  await run("dpkg-deb", ["--raw-extract", deb, tree], slow);
  const runtime = join(tree, "opt/microceph/packaged");
  const prefix = readManifest(runtime)?.prefix ?? "";
  const other = prefix.replace(/-.*$/, "-0000000");
  const files = await run("grep", ["-rlF", "--exclude=*.pyc", prefix, runtime], slow);
  for (const file of files.trim().split("\n")) {
    writeFileSync(file, readFileSync(file, "latin1").replaceAll(prefix, other), "latin1");
  }
  await run("ln", ["-sfn", other, join(tree, "usr/lib/microceph-mesh/runtime")]);
  await run("sed", ["-i", "s/^Version: .*/&.1/", join(tree, "DEBIAN/control")]);
  await run("dpkg-deb", ["-Zzstd", "-z1", "--build", tree, `${tree}.deb`], slow);
  return `${tree}.deb`;
}
