// Debian's Node, for the architectures for which npm has no pinned Node.
//
// It needs a newer C library than the host has, so it gets its own loader and libraries. They are not part of the Ceph
// runtime: dpkg owns them like the pinned Node, so they remain when a runtime is deleted, and need no runtime at all.
import { cpSync, existsSync, globSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { machineArchitecture } from "../debian/debian.ts";
import { openDebian, runtimeCache } from "./runtime/build.ts";
import { isRuntimeFile } from "./runtime/contents.ts";
import { type Elf, parseElf } from "./runtime/elf.ts";
import { describePackage, type RuntimePackage } from "./runtime/inventory.ts";
import { setLibraries } from "./runtime/relocate.ts";
import { buildTools, loaderIn, type RunTool } from "./runtime/tools.ts";
import { unresolved } from "./runtime/unresolved.ts";

/** Debian's Node reads some of its built-in modules from files. The two directory names have the same length. */
const debianModules = "/usr/share/nodejs/";
const ownModules = "/opt/microceph/js/";

export interface DebianNodeOptions {
  readonly checkout: string;
  readonly architecture: string;
  /** An empty directory for Debian's packages. */
  readonly work: string;
  /** The root of the package's tree. */
  readonly tree: string;
  /** The absolute path at which `bin/node` and its libraries will be installed. */
  readonly prefix: string;
}

/** Add Debian's Node to the tree of a package, and return the Debian packages that it was taken from. */
export function addDebianNode({
  checkout,
  architecture,
  work,
  tree,
  prefix,
}: DebianNodeOptions): RuntimePackage[] {
  const cache = runtimeCache(checkout);
  const archive = openDebian(cache, architecture).open("mirror");
  const runTool = buildTools(openDebian(cache, machineArchitecture()).open("mirror"), join(cache, "tools"));
  const files = archive.fetch(["nodejs"]).filter(({ file }) => isRuntimeFile(file));
  archive.downloads.unpack(files, work);

  const copy = (from: string, to: string): string => {
    cpSync(realpathSync(join(work, from)), join(tree, to));
    return join(tree, to);
  };
  const loader = loaderIn(work);
  const libraries = join(prefix, "lib");
  const elves = withLibraries(
    copy("usr/bin/node", join(prefix, "bin/node")),
    (soname) => copy(join(dirname(loader), soname), join(libraries, soname)),
    runTool,
  );
  const faults = unresolved(elves, elves);
  if (faults.length > 0) throw new Error(`Debian's Node is not self-contained:\n${faults.join("\n")}`);
  setLibraries(elves, join(libraries, basename(loader)), libraries, runTool);

  for (const { path } of elves.filter(({ soname }) => soname?.startsWith("libnode."))) {
    const { binary, modules } = moveModules(readFileSync(path));
    writeFileSync(path, binary);
    for (const module of modules) copy(join(debianModules, module), join(ownModules, module));
  }
  for (const path of globSync("usr/share/doc/*/copyright", { cwd: work })) {
    if (existsSync(join(work, path))) copy(path, join(prefix, "licences", basename(dirname(path))));
  }
  return files.map((file) => describePackage(archive.downloads.path(file)));
}

/** A program and all the libraries that it loads at its start. `provide` returns the path of a library. */
function withLibraries(program: string, provide: (soname: string) => string, runTool: RunTool): Elf[] {
  const read = (path: string): Elf =>
    parseElf(path, runTool("readelf", ["-W", "--segments", "--dynamic", "--dyn-syms", path]));
  const elves = new Map([["", read(program)]]);
  // The iteration also visits the entries that it adds.
  for (const { needed } of elves.values()) {
    for (const soname of needed) if (!elves.has(soname)) elves.set(soname, read(provide(soname)));
  }
  return [...elves.values()];
}

/** Make libnode read its modules from `ownModules`. Returns their relative paths too. */
function moveModules(library: Buffer): { readonly binary: Buffer; readonly modules: readonly string[] } {
  const modules = new Set<string>();
  const paths = new RegExp(`${debianModules}([\\w./-]+js)(?=\\0)`, "g");
  const text = library.toString("latin1").replace(paths, (_path, module: string) => {
    modules.add(module);
    return ownModules + module;
  });
  return { binary: Buffer.from(text, "latin1"), modules: [...modules] };
}
