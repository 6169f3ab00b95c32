import { basename } from "node:path";
import { type Architecture, architectures } from "../architectures.ts";
import type { Requirements } from "./requirements.ts";

/** The libraries of libc6, libgcc-s1, libstdc++6 and libatomic1, which the Debian package depends on. */
const systemLibraries: readonly string[] = `
  libc.so.6 libdl.so.2 libm.so.6 libpthread.so.0 librt.so.1 libutil.so.1 libgcc_s.so.1 libstdc++.so.6 libatomic.so.1`
  .trim()
  .split(/\s+/);

/** The newest symbol version of each family that a system's libraries define. */
const newestVersions: Readonly<Record<Architecture["oldestSystem"], Readonly<Record<string, string>>>> = {
  "Debian 12": { GLIBC: "2.36", GLIBCXX: "3.4.30", CXXABI: "1.3.13", GCC: "12.0.0", LIBATOMIC: "1.2" },
  "Ubuntu 24.04": { GLIBC: "2.39", GLIBCXX: "3.4.33", CXXABI: "1.3.15", GCC: "14.0.0", LIBATOMIC: "1.2" },
};

const compareVersions = new Intl.Collator("en", { numeric: true }).compare;

/** The version of a release of Node.js, which its binary contains in `process.release.headersUrl`. */
export function nodeVersionIn(binary: Buffer): string | null {
  const end = binary.indexOf("-headers.tar.gz\0");
  return /\/node-v(\d+\.\d+\.\d+)$/.exec(binary.toString("latin1", end - 32, end))?.[1] ?? null;
}

/** The oldest version of glibc that defines all of these symbol versions. */
export function requiredGlibc({ symbolVersions }: Requirements): string {
  const versions = symbolVersions.flatMap((name) => /^GLIBC_([\d.]+)$/.exec(name)?.[1] ?? []);
  return ["2.28", ...versions].reduce((a, b) => (compareVersions(a, b) < 0 ? b : a));
}

/**
 * Why a build of Node.js cannot go into the package for an architecture, as the predicate of a sentence. Null if it can.
 * @param version null if the binary names no version, which a mere launcher for libnode does not
 */
export function objectionTo(
  { version, machine, loader, libraries, symbolVersions }: Requirements & { readonly version: string | null },
  target: Architecture,
  oldestNode: string,
): string | null {
  if (machine !== target.elfMachine) {
    const actual = architectures.find(({ elfMachine }) => elfMachine === machine);
    return `is built for ${actual?.name ?? "another processor"}`;
  }
  if (version !== null && compareVersions(version, oldestNode) < 0)
    return `is Node.js ${version}, which is older than ${oldestNode}`;
  if (loader !== target.loader) return `needs the dynamic loader ${loader} instead of ${target.loader}`;
  const foreign = libraries.filter((name) => !systemLibraries.includes(name) && name !== basename(loader));
  if (foreign.length > 0) return `needs libraries that the package does not provide (${foreign.join(", ")})`;
  const missing = symbolVersions.filter((name) => {
    const [, family = "", needed = ""] = /^([A-Z]+)_([\d.]+)$/.exec(name) ?? [];
    const newest = newestVersions[target.oldestSystem][family];
    return newest === undefined || compareVersions(needed, newest) > 0;
  });
  if (missing.length > 0)
    return `needs symbol versions that ${target.oldestSystem} lacks (${missing.join(", ")})`;
  return version === null ? "is not a release of Node.js" : null;
}
