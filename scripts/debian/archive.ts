import type { Apt } from "./apt.ts";
import type { Downloads } from "./downloads.ts";
import type { Binary, PackageList } from "./package-list.ts";
import { ResolverError } from "./resolver-error.ts";

interface ArchiveParts {
  readonly apt: Apt;
  readonly lists: readonly PackageList[];
  readonly downloads: Downloads;
  /** The suite that supplies the libraries. */
  readonly suite: string;
  readonly report: (line: string) => void;
}

/** Packages with all their dependencies. */
export interface Closure {
  readonly files: readonly Binary[];
  /** True if the libraries of another release's security archive did not fit, and were left out. */
  readonly lacksOtherFixes: boolean;
}

/** The packages of several suites, from which apt chooses dependencies. */
export class Archive {
  readonly lists: readonly PackageList[];
  readonly downloads: Downloads;
  readonly #parts: ArchiveParts;
  /** The files that the lists name, but that could not be downloaded. */
  readonly #vanished = new Map<string, Binary>();

  constructor(parts: ArchiveParts) {
    this.lists = parts.lists;
    this.downloads = parts.downloads;
    this.#parts = parts;
  }

  hasVanished({ file }: Binary): boolean {
    return this.#vanished.has(file);
  }

  /** Resolves packages with these versions, and without vanished files. Returns null if that is impossible. */
  closure(packages: readonly string[], pinned: readonly Binary[] = []): Closure | null {
    const { apt, suite: main } = this.#parts;
    const pin = (name: string, rule: string, priority: number): string =>
      `Package: ${name}\nPin: ${rule}\nPin-Priority: ${priority}\n\n`;
    for (const lacksOtherFixes of [false, true]) {
      // The newest version with the highest priority wins.
      const priorityOf = (suite: string): number =>
        suite.startsWith(main) || (suite.endsWith("-security") && !lacksOtherFixes) ? 500 : 100;
      const pins = [
        ...[...this.#vanished.values()].map(({ name, version }) => pin(name, `version ${version}`, -1)),
        ...pinned.map(({ name, version }) => pin(name, `version ${version}`, 990)),
        ...this.lists.map(({ source: { suite } }) => pin("*", `release n=${suite}`, priorityOf(suite))),
      ];
      const files = apt.closure(packages, pins.join(""))?.map(({ file }) => this.#binaryOf(file));
      if (files !== undefined && !files.some((file) => this.hasVanished(file)))
        return { files, lacksOtherFixes };
    }
    return null;
  }

  /** Downloads what `plan` returns. If files have vanished from the archive, `plan` is asked again. */
  download(plan: () => Closure | null): readonly Binary[] | null {
    const { report } = this.#parts;
    for (let closure = plan(); closure !== null; closure = plan()) {
      const missing = this.downloads.fetch(closure.files);
      if (missing.length === 0) {
        if (closure.lacksOtherFixes)
          report(
            "warning: the security fixes of Debian's stable release do not fit the other libraries, and are left out.",
          );
        return closure.files;
      }
      const names = missing.slice(0, 5).map(({ name, version }) => `${name} ${version}`);
      const more = missing.length > names.length ? " and others" : "";
      report(
        `warning: ${names.join(", ")}${more} could not be downloaded. Other versions are tried, which might lack fixes.`,
      );
      for (const one of missing) this.#vanished.set(one.file, one);
    }
    return null;
  }

  /** Downloads Debian's default versions of these packages and their dependencies. Throws PACKAGES_UNAVAILABLE. */
  fetch(packages: readonly string[]): readonly Binary[] {
    const files = this.download(() => this.closure(packages));
    if (files === null) throw this.failure();
    return files;
  }

  /** The error for a `download` that has returned null. */
  failure(): ResolverError {
    const { apt, suite } = this.#parts;
    const lines = [
      `The required packages of Debian ${suite} cannot be downloaded or installed.`,
      this.downloads.lastFailure,
      apt.lastFailure,
      "Check your network and your Debian mirror, and run the command again.",
    ];
    return new ResolverError("PACKAGES_UNAVAILABLE", lines.filter(Boolean).join("\n"));
  }

  #binaryOf(file: string): Binary {
    const copies = this.lists.flatMap((list) => list.byFile(file) ?? []);
    if (copies[0] === undefined) throw new Error(`apt has chosen ${file}, which no signed list names`);
    return { ...copies[0], uris: [...new Set(copies.flatMap(({ uris }) => uris))] };
  }
}
