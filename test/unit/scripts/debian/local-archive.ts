import { hash } from "node:crypto";
import { mkdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { OpenPgpKey } from "./openpgp-key.ts";

export interface ArchiveState {
  readonly date: string;
  readonly origin?: string;
  /** The packages of each suite, as `SOURCE/NAME VERSION DEPENDENCIES`. */
  readonly suites: Readonly<Record<string, readonly string[]>>;
}

/** Replaces a signed archive for arm64. The file `pool/NAME_VERSION.deb` contains only `NAME VERSION`. */
export function publish(
  directory: string,
  key: OpenPgpKey,
  { date, origin = "Debian", suites }: ArchiveState,
): void {
  rmSync(directory, { recursive: true, force: true });
  const published = new Date(date);
  const write = (name: string, text: string): void => {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    utimesSync(path, published, published);
  };
  const addPackage = (line: string): string => {
    const [source, name, version, ...depends] = line.split(/[/ ]/);
    const [file, content] = [`pool/${name}_${version}.deb`, `${name} ${version}`];
    write(file, content);
    return [
      `Package: ${name}\nSource: ${source}\nVersion: ${version}\nArchitecture: arm64`,
      ...(depends.length > 0 ? [`Depends: ${depends.join(" ")}`] : []),
      `Filename: ${file}\nSize: ${content.length}\nSHA256: ${hash("sha256", content)}\n\n`,
    ].join("\n");
  };
  for (const [suite, packages] of Object.entries(suites)) {
    const list = packages.map(addPackage).join("");
    write(`dists/${suite}/main/binary-arm64/Packages`, list);
    const release = [
      `Origin: ${origin}`,
      `Codename: ${suite}`,
      `Date: ${published.toUTCString()}`,
      `Valid-Until: ${new Date(published.getTime() + 7 * 86_400_000).toUTCString()}`,
      "Architectures: arm64",
      "Components: main",
      "SHA256:",
      ` ${hash("sha256", list)} ${list.length} main/binary-arm64/Packages`,
    ];
    write(`dists/${suite}/InRelease`, key.clearSign(release));
  }
}
