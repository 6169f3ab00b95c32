// What a runtime records about the Debian packages that it was built from.
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { run } from "../run.ts";

/** A Debian package in the runtime, and an entry of the runtime's `packages.json`. */
export interface RuntimePackage {
  readonly name: string;
  readonly version: string;
  readonly architecture: string;
  /** The source package, by which Debian's security tracker lists vulnerabilities. */
  readonly source: string;
  readonly sourceVersion: string;
  /** Other source packages that were compiled into this package, such as Go libraries, as `NAME=VERSION`. */
  readonly builtUsing: readonly string[];
  readonly sha256: string;
}

/** The runtime's `security-fixes.json`: the CVE IDs that the changelog of each source package names. */
export type SecurityFixes = Readonly<Record<string, readonly string[]>>;

/** Turns each `NAME (= VERSION)` of a text into `NAME=VERSION`. */
export function sourcesIn(text: string): string[] {
  return [...new Set(text.matchAll(/([^\s,]+) \(= ([^)]+)\)/g).map(([, name, at]) => `${name}=${at}`))];
}

export function describePackage(path: string): RuntimePackage {
  const fields = "Package Version Architecture source:Package source:Version Built-Using Static-Built-Using";
  const format = `--showformat=${fields.replace(/(\S+) ?/g, "$${$1}|")}`;
  const [name = "", version = "", architecture = "", source = "", sourceVersion = "", ...using] = run(
    "dpkg-deb",
    ["-W", format, path],
  ).split("|");
  const sha256 = createHash("sha256").update(readFileSync(path)).digest("hex");
  return { name, version, architecture, source, sourceVersion, builtUsing: sourcesIn(using.join()), sha256 };
}

/** Read the Debian changelogs in a tree of unpacked packages. */
export function securityFixes(tree: string, packages: readonly RuntimePackage[]): SecurityFixes {
  const changelogs = (name: string): string[] =>
    // A package that Debian itself develops has only changelog.gz. In other packages, that file is upstream's.
    ["changelog.Debian.gz", "changelog.gz"]
      .map((file) => join(tree, "usr/share/doc", name, file))
      .filter((path) => existsSync(path))
      .slice(0, 1);
  const bySource = Map.groupBy(packages, ({ source }) => source);
  return Object.fromEntries(
    [...bySource].map(([source, binaries]) => {
      const texts = binaries
        .flatMap(({ name }) => changelogs(name))
        .map((path) => gunzipSync(readFileSync(path)));
      return [source, [...new Set(texts.join().match(/CVE-\d{4}-\d{4,}/g))].sort()];
    }),
  );
}
