import { createHash } from "node:crypto";
import { existsSync, globSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Archive } from "../../debian/archive.ts";
import { run } from "../run.ts";

/** Runs a build tool to its end and returns its standard output. */
export type RunTool = (tool: "patchelf" | "python3" | "readelf", args: readonly string[]) => string;

/** @param archive of the runtime's Debian release, for this machine's architecture */
export function buildTools(archive: Archive, directory: string): RunTool {
  const runProgram = unpackTools(archive, ["binutils", "patchelf", "python3"], directory);
  return (tool, args) => runProgram(join("usr/bin", tool), args);
}

/**
 * Unpacks packages into `directory`, and returns a function that runs a program by its path in there. The programs may
 * need a newer C library than this machine has, so each runs through its own release's dynamic loader.
 */
export function unpackTools(
  archive: Archive,
  packages: readonly string[],
  directory: string,
): (path: string, args: readonly string[]) => string {
  const files = archive.fetch(packages);
  const names = files.map(({ file }) => file);
  const stamp = join(directory, `.${createHash("sha256").update(names.join()).digest("hex")}`);
  if (!existsSync(stamp)) {
    rmSync(directory, { recursive: true, force: true });
    archive.downloads.unpack(files, directory);
    writeFileSync(stamp, "");
  }
  const loader = join(directory, loaderIn(directory));
  const environment = { PYTHONHOME: join(directory, "usr"), PYTHONHASHSEED: "0", LC_ALL: "C" };
  return (path, args) =>
    run(loader, ["--library-path", dirname(loader), join(directory, path), ...args], environment);
}

/** The path of the dynamic loader, relative to a tree of unpacked packages. On ppc64el its name is `ld64.so.2`. */
export function loaderIn(tree: string): string {
  const [loader] = globSync("usr/lib/*-linux-gnu/{ld-linux-*,ld64}.so.*", { cwd: tree });
  if (loader === undefined) throw new Error(`${tree} contains no dynamic loader`);
  return loader;
}
