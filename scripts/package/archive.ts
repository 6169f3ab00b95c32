import { globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "./run.ts";

/** The Debian release that has Ceph 20. */
export const runtimeSuite = "forky";
const keyring = "/usr/share/keyrings/debian-archive-keyring.gpg";

/** A Debian release, for this machine's architecture unless another one is named. */
export interface DebianSource {
  readonly suite: string;
  readonly architecture?: string;
}

/**
 * A private apt state that resolves and downloads packages as if none were installed. It needs no root and installs
 * nothing. Downloaded files are reused, and apt verifies their hashes.
 */
export class Archive {
  readonly #folder: string;
  readonly #sources: readonly string[];

  /** @param source "machine" uses this machine's own apt sources */
  constructor(folder: string, source: "machine" | DebianSource) {
    this.#folder = folder;
    for (const name of ["lists/partial", "debs/partial"]) mkdirSync(join(folder, name), { recursive: true });
    writeFileSync(join(folder, "no-packages"), "");
    if (source === "machine") {
      this.#sources = [];
      return;
    }
    const { suite, architecture } = source;
    const line = `deb [signed-by=${keyring} check-valid-until=no] ${debianArchive()} ${suite} main\n`;
    writeFileSync(join(folder, "sources.list"), line);
    this.#sources = [
      `Dir::Etc::sourcelist=${folder}/sources.list`,
      "Dir::Etc::sourceparts=-",
      "APT::Default-Release=",
      ...(architecture === undefined
        ? []
        : [`APT::Architecture=${architecture}`, `APT::Architectures=${architecture}`]),
    ];
  }

  /** Download the current package lists. */
  update(): void {
    this.#apt("update", "-qq");
  }

  /** When Debian published the package lists, as YYYYMMDDHHMM in UTC. */
  publishedAt(): string {
    const [release = ""] = globSync(join(this.#folder, "lists", "*Release"));
    const date = /^Date: (.+)$/m.exec(readFileSync(release, "utf8"))?.[1] ?? "";
    return new Date(date).toISOString().replace(/\D/g, "").slice(0, 12);
  }

  /** The sorted file names, such as `ceph-mon_20.2.4+ds-2_amd64.deb`, of these packages and all their dependencies. */
  closure(packages: readonly string[]): string[] {
    const simulation = this.#apt("install", "-qq", "-s", ...packages);
    return [...simulation.matchAll(/^Inst ([^\s:]+)\S* \((\S+) .*\[(\S+)\]\)/gm)]
      .map(
        ([, name, version = "", architecture]) =>
          `${name}_${version.replaceAll(":", "%3a")}_${architecture}.deb`,
      )
      .sort();
  }

  /** Download these packages and all their dependencies. */
  fetch(packages: readonly string[]): void {
    this.#apt("install", "-qq", "-y", "--download-only", ...packages);
  }

  /** The path of a downloaded file that `closure` named. */
  path(file: string): string {
    return join(this.#folder, "debs", file);
  }

  /** Unpack downloaded files over one another, without running their maintainer scripts. */
  unpack(files: readonly string[], target: string): void {
    mkdirSync(target, { recursive: true });
    for (const file of files) run("dpkg-deb", ["-x", this.path(file), target]);
  }

  #apt(verb: string, ...args: readonly string[]): string {
    const folder = this.#folder;
    const options = [
      ...this.#sources,
      `Dir::State::lists=${folder}/lists`,
      `Dir::State::status=${folder}/no-packages`,
      `Dir::State::extended_states=${folder}/extended-states`,
      `Dir::Cache::archives=${folder}/debs`,
      `Dir::Cache::pkgcache=${folder}/packages.bin`,
      "Dir::Cache::srcpkgcache=",
      "Debug::NoLocking=true",
      "APT::Install-Recommends=false",
      "APT::Install-Suggests=false",
      "APT::Sandbox::User=root",
    ];
    return run("apt-get", [...options.flatMap((option) => ["-o", option]), verb, ...args]);
  }
}

/** The Debian mirror that this machine uses. */
export function debianArchive(): string {
  const format = ["--no-release-info", "--format", "$(REPO_URI)"];
  const uris = run("apt-get", ["indextargets", ...format, "Created-By: Packages"]).split("\n");
  const found = uris.find((uri) => /\/debian\/$/.test(uri));
  if (found === undefined) {
    throw new Error(
      "The Ceph runtime is built from Debian's packages, but apt has no Debian source. Build on Debian, or in the lab's tree: sh scripts/lab/in-tree.sh sh scripts/package.sh",
    );
  }
  return found;
}
