import { existsSync, linkSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { RemoteFile } from "./downloads.ts";

/** Where packages come from: today's Debian, the state that last had all tested series, or the recorded state. */
export type Place = "mirror" | "cache" | "snapshot";

export interface ListSource {
  readonly place: Place;
  readonly suite: string;
  /** The root of the archive, with a slash at its end. */
  readonly uri: string;
}

/** One version of a binary package. */
export interface Binary extends RemoteFile {
  readonly name: string;
  readonly version: string;
  readonly source: string;
  readonly sourceVersion: string;
  /** The package's entry in the list. */
  readonly stanza: string;
}

/** The packages of one suite, from a list that apt has downloaded and verified. */
export class PackageList {
  readonly source: ListSource;
  readonly published: Date;
  /** Null for a stable release, which changes only every few months. */
  readonly validUntil: Date | null;
  readonly #path: string;
  readonly #text: string;
  readonly #offsets = new Map<string, number[]>();

  /** Returns null if apt has no signed Release file for the list at this path. */
  static read(source: ListSource, path: string): PackageList | null {
    return existsSync(releaseOf(path)) ? new PackageList(source, path) : null;
  }

  private constructor(source: ListSource, path: string) {
    this.source = source;
    this.#path = path;
    const release = readFileSync(releaseOf(path), "utf8");
    this.published = new Date(field(release, "Date"));
    const until = field(release, "Valid-Until");
    this.validUntil = until === "" ? null : new Date(until);
    // apt stores no empty list.
    this.#text = `\n\n${existsSync(path) ? readFileSync(path, "latin1") : ""}\n\n`;
    for (const { 1: name = "", index } of this.#text.matchAll(/\nPackage: (.+)/g)) {
      this.#offsets.set(name, [...(this.#offsets.get(name) ?? []), index]);
    }
  }

  versionsOf(name: string): Binary[] {
    return (this.#offsets.get(name) ?? []).map((offset) => this.#binaryAt(offset));
  }

  byFile(file: string): Binary | undefined {
    return this.versionsOf(file.replace(/_.*/, "")).find((one) => one.file === file);
  }

  /** All packages that were built from the same version of a source package as this one. */
  builtWith({ source, sourceVersion }: Binary): Binary[] {
    return [...this.versionsOf(source), ...this.#containing(`\nSource: ${source}`)].filter(
      (one) => one.source === source && one.sourceVersion === sourceVersion,
    );
  }

  /** The names of the packages that every installation has, and that no package therefore depends on. */
  essentials(): string[] {
    return this.#containing("\nEssential: yes").map(({ name }) => name);
  }

  /** Adds the list and its signature to a directory with the layout of Debian's archive. */
  linkInto(archive: string, architecture: string): void {
    const suite = join(archive, "dists", this.source.suite);
    const directory = join(suite, `main/binary-${architecture}`);
    mkdirSync(directory, { recursive: true });
    linkSync(releaseOf(this.#path), join(suite, "InRelease"));
    if (existsSync(this.#path)) linkSync(this.#path, join(directory, "Packages"));
  }

  #containing(text: string): Binary[] {
    return [...this.#text.matchAll(new RegExp(text.replace(/[.+]/g, "\\$&"), "g"))].map(({ index }) =>
      this.#binaryAt(index),
    );
  }

  #binaryAt(offset: number): Binary {
    const stanza = this.#text.slice(
      this.#text.lastIndexOf("\n\n", offset) + 2,
      this.#text.indexOf("\n\n", offset),
    );
    const [name, version] = [field(stanza, "Package"), field(stanza, "Version")];
    const [source = name, sourceVersion = version] = field(stanza, "Source").match(/[^ ()]+/g) ?? [];
    return {
      name,
      version,
      source,
      sourceVersion,
      stanza,
      file: `${name}_${version.replaceAll(":", "%3a")}_${field(stanza, "Architecture")}.deb`,
      // apt encodes these two characters as well, because some servers read a plus sign as a space.
      uris: [this.source.uri + field(stanza, "Filename").replaceAll("+", "%2b").replaceAll("~", "%7e")],
      bytes: Number(field(stanza, "Size")),
      sha256: field(stanza, "SHA256"),
    };
  }
}

function releaseOf(listPath: string): string {
  return listPath.replace(/main_binary-\w+_Packages$/, "InRelease");
}

function field(stanza: string, name: string): string {
  return new RegExp(`^${name}: (.+)$`, "m").exec(stanza)?.[1] ?? "";
}
