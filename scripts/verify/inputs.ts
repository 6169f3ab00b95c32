// Finds the files that a test reads by following the file names in its source. The result depends only on the checkout,
// so a fingerprint means the same on every machine.
import { createHash } from "node:crypto";
import { basename, dirname, join } from "node:path/posix";

/** The content of every file of a checkout, by its relative path. */
export type Sources = ReadonlyMap<string, string>;

/** Every test runs the whole product, so these files are inputs of every test. */
const product = /^(?:(?:src|bin)\/.*(?<!\.md)|scripts\/build(?:\.ts|\/.*)|package(?:-lock)?\.json)$/;
const commentLine = /^\s*(?:\/\/|\/?\*(?:\*|\s|\/)|#\s).*$/gm;

function importedTests(path: string, source: string): string[] {
  return [...source.matchAll(/import[ (]"(\S+\.test\.ts)"/g)].map(([, name = ""]) =>
    name.startsWith("#") ? name.slice(1) : join(dirname(path), name),
  );
}

export class Inputs {
  readonly #sources: Sources;
  readonly #byBasename: ReadonlyMap<string, readonly string[]>;
  readonly #productHash: string;
  readonly #named = new Map<string, readonly string[]>();

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#byBasename = Map.groupBy(sources.keys(), (path) => basename(path));
    this.#productHash = this.#hash([...sources.keys()].filter((path) => product.test(path)));
  }

  /** Returns these files and all that they name, directly or indirectly, except for the files of the product. */
  of(entries: readonly string[]): ReadonlySet<string> {
    const found = new Set(entries);
    const running = entries.flatMap((path) => [path, ...importedTests(path, this.#sources.get(path) ?? "")]);
    for (const path of found) {
      // A test may read another test's text, but runs that test only by importing it.
      if (path.endsWith(".test.ts") && !running.includes(path)) continue;
      const named = this.#named.get(path) ?? this.#namedIn(path);
      this.#named.set(path, named);
      for (const next of named) found.add(next);
    }
    return found;
  }

  /** Returns eight hexadecimal digits that change with the product and with each of these files. */
  fingerprint(paths: Iterable<string>): string {
    return this.#hash(paths, this.#productHash).slice(0, 8);
  }

  #hash(paths: Iterable<string>, seed = ""): string {
    const hash = createHash("sha256").update(seed);
    for (const path of [...paths].sort()) {
      const text = this.#sources.get(path) ?? "";
      hash.update(`${path}\0${text.length}\0`).update(text);
    }
    return hash.digest("hex");
  }

  #namedIn(path: string): readonly string[] {
    // A page links to other pages, but a test that reads the page does not follow the links.
    if (path.endsWith(".md")) return [];
    const code = (this.#sources.get(path) ?? "").replace(commentLine, "");
    // A script that computes the name of a module may load any module beside it.
    const beside =
      code.includes("import_module(") && path.endsWith(".py")
        ? [...this.#sources.keys()].filter((one) => one.endsWith(".py") && dirname(one) === dirname(path))
        : [];
    // join(checkout, "scripts", "lab.sh") names scripts/lab.sh.
    const joined = code.replace(/(?<="[\w/-]+)", "/g, "/");
    const modules = path.endsWith(".py") ? code.replace(/\b(?:from|import) (\w+)/g, " ./$1.py") : "";
    const words = new Set(`${code} ${joined} ${modules}`.match(/[\w./-]*\w/g));
    return [...words]
      .filter((word) => /[./-]/.test(word))
      .flatMap((word) => this.#resolve(word, path))
      .concat(beside)
      .filter((named) => !product.test(named));
  }

  /** Returns the files that a name may mean. If that is unclear, all candidates count. */
  #resolve(name: string, namedIn: string): readonly string[] {
    const directory = dirname(namedIn);
    const candidates = (this.#byBasename.get(basename(name)) ?? []).filter((path) => path !== namedIn);
    // Tests name the manual's pages relative to docs/.
    const bases = name.endsWith(".md") ? ["docs", ".", directory] : [directory, "."];
    const exact = bases.map((base) => join(base, name)).find((path) => candidates.includes(path));
    if (exact !== undefined) return [exact];
    const segments = name.split("/");
    // The first segment may be a shell variable, which usually holds the script's own directory.
    const beside = join(directory, ...segments.slice(1));
    if (candidates.includes(beside)) return [beside];
    // A plain word such as the `run` of /run is too common to name a file without its directory.
    const shortest = /[.-]/.test(basename(name)) ? 1 : 2;
    for (let start = 0; start <= segments.length - shortest; start += 1) {
      const ending = `/${segments.slice(start).join("/")}`;
      const matches = candidates.filter((path) => `/${path}`.endsWith(ending));
      if (matches.length > 0) return matches;
    }
    return [];
  }
}
