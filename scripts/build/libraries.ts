import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Metafile } from "esbuild";
import { z } from "zod";

/** An npm package of which the build contains something. */
export interface Library {
  readonly name: string;
  readonly version: string;
  /** An SPDX expression. Empty if the package names none. */
  readonly license: string;
  /** The content of the package's licence and notice files. Empty if it has none. */
  readonly licenceText: string;
  /** The hash of the registry's archive, as npm records it: `sha512-…`. */
  readonly integrity: string | undefined;
}

const manifest = z.object({ name: z.string(), version: z.string(), license: z.string().catch("") });
const lockfile = z.object({
  packages: z.record(z.string(), z.object({ version: z.string(), integrity: z.string() }).partial()),
});

/** The source files of which esbuild has put at least one byte into a bundle. */
export function bundledFiles({ outputs }: Metafile): string[] {
  return Object.values(outputs).flatMap(({ inputs }) =>
    Object.entries(inputs).flatMap(([path, { bytesInOutput }]) => (bytesInOutput > 0 ? path : [])),
  );
}

/** The npm packages that these files of a checkout belong to, sorted, and once for each name and version. */
export function librariesOf(root: string, files: readonly string[]): Library[] {
  const readJson = (...path: string[]): unknown => JSON.parse(readFileSync(resolve(root, ...path), "utf8"));
  const locked = Object.entries(lockfile.parse(readJson("package-lock.json")).packages);
  const directories = new Set(
    files.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []),
  );
  const libraries = new Map<string, Library>();
  for (const directory of directories) {
    const { name, version, license } = manifest.parse(readJson(directory, "package.json"));
    const licenceText = licenceTextIn(resolve(root, directory));
    if (licenceText === "" && license === "") throw new Error(`${name} ${version} names no licence`);
    const [, entry] =
      locked.find(([path, one]) => path.endsWith(`node_modules/${name}`) && one.version === version) ?? [];
    libraries.set(`${name} ${version}`, { name, version, license, licenceText, integrity: entry?.integrity });
  }
  return [...libraries].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, library]) => library);
}

function licenceTextIn(directory: string): string {
  return readdirSync(directory)
    .filter((file) => /^(licen[cs]e|copying|notice)/i.test(file))
    .sort()
    .map((file) => readFileSync(join(directory, file), "utf8").trim())
    .join("\n\n");
}
