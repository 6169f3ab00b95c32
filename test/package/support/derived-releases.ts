import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "#scripts/lab/run.ts";
import { renameRuntime } from "./rebuilt-package.ts";

const slow = { deadlineMs: 10 * 60_000 };
const lib = "usr/lib/microceph-mesh";

export interface DerivedRelease {
  readonly build: string;
  readonly file: string;
}

/** Later builds of a package, each newer than the one before. They share one runtime, which differs from the package's. */
export class DerivedReleases {
  readonly #tree: string;
  #count = 0;

  private constructor(tree: string) {
    this.#tree = tree;
  }

  static async of(deb: string, directory: string): Promise<DerivedReleases> {
    const tree = join(directory, "derived");
    await run("dpkg-deb", ["--raw-extract", deb, tree], slow);
    await renameRuntime(tree, join(tree, "opt/microceph/packaged"));
    return new DerivedReleases(tree);
  }

  /**
   * @param options.isSmall omits nearly all of the runtime, which is much faster. The hosts must already have the runtime.
   * @param options.crash makes the daemon throw this error when it starts
   */
  async next(options: { readonly isSmall?: boolean; readonly crash?: string } = {}): Promise<DerivedRelease> {
    this.#count += 1;
    const build = `99.${this.#count}`;
    const tree = `${this.#tree}-${this.#count}`;
    await run("cp", ["-al", this.#tree, tree], slow);
    // The copy consists of hard links, so a file must be replaced and not overwritten.
    const edit = (path: string, change: (text: string) => string): void => {
      const text = change(readFileSync(join(tree, path), "utf8"));
      rmSync(join(tree, path));
      writeFileSync(join(tree, path), text);
    };
    edit("DEBIAN/control", (text) => text.replace(/^Version: .*/m, `Version: ${build}`));
    edit(`${lib}/dist/build.txt`, () => `${build}\n`);
    if (options.crash !== undefined)
      edit(`${lib}/dist/microcephd.cjs`, () => `throw new Error(${JSON.stringify(options.crash)});\n`);
    if (options.isSmall) {
      const programs = ["-mindepth", "1", "-maxdepth", "1", "!", "-name", "*.json", "!", "-name", "bin"];
      await run(
        "find",
        [join(tree, "opt/microceph/packaged"), ...programs, "-exec", "rm", "-r", "{}", "+"],
        slow,
      );
    }
    await run("dpkg-deb", ["-Zzstd", "-z1", "--build", tree, `${tree}.deb`], slow);
    await run("rm", ["-r", tree], slow);
    return { build, file: `${tree}.deb` };
  }
}
