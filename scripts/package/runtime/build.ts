// Build the Ceph runtime for a test on this machine, and print the directory that holds it:
//   build.ts
import { createHash } from "node:crypto";
import { existsSync, globSync, readFileSync, readlinkSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { type RuntimeManifest, runtimesDirectory } from "#process/runtime.ts";
import type { Archive } from "../../debian/archive.ts";
import { Debian, machineArchitecture } from "../../debian/debian.ts";
import type { Place } from "../../debian/package-list.ts";
import { type Request, resolvePackages } from "../../debian/resolve.ts";
import { orExit } from "../../debian/resolver-error.ts";
import { tested } from "../../debian/tested.ts";
import { hostTools, isRuntimeFile, runtimePackages, runtimePrograms, unusedPaths } from "./contents.ts";
import { readElves } from "./elf.ts";
import { describePackage, type RuntimePackage, securityFixes } from "./inventory.ts";
import { writeLaunchers } from "./launchers.ts";
import { checkedMarker, verifyLayouts } from "./layouts/verify.ts";
import { addModule, type Compiler, compilerFor, type Module, moduleSources, ownModules } from "./modules.ts";
import { normalize, relocate } from "./relocate.ts";
import { buildTools, type RunTool } from "./tools.ts";
import { unresolved } from "./unresolved.ts";

export interface Runtime {
  /** The built tree. It runs only after it has been copied or mounted to `manifest.prefix`. */
  readonly tree: string;
  readonly manifest: RuntimeManifest;
  readonly packages: readonly RuntimePackage[];
  /**
   * The runtime's part of a package's version, such as `ceph20.2.4.202610300808.202612310240`. All packages have Debian's
   * fixes up to the first time. The second time comes from the newest package list, so that a rebuild with any fix is a
   * newer version even if one program stays old.
   */
  readonly version: string;
  readonly runTool: RunTool;
}

/** The directory that keeps Debian's packages, the build tools and the built runtimes between builds. */
export function runtimeCache(checkout: string): string {
  return process.env.MICROCEPH_RUNTIME_CACHE ?? join(checkout, "dist", "runtime");
}

export function openDebian(cache: string, architecture: string): Debian {
  const report = (line: string): void => console.error(`package: ${line}`);
  return new Debian({ directory: join(cache, architecture, "archive"), architecture, list: tested, report });
}

/** The tools for another architecture's runtime come from the same places, so that their Python is the runtime's. */
function nativeArchive(cache: string, places: readonly Place[]): Archive {
  const debian = openDebian(cache, machineArchitecture());
  return places.every((place) => debian.isAvailable(place)) ? debian.open(...places) : debian.open("mirror");
}

/** Build the runtime from the resolver's choice, or reuse the tree if that has not changed. Throws a ResolverError. */
export function buildRuntime(
  checkout: string,
  architecture: string,
  { allowUntested }: Pick<Request, "allowUntested">,
): Runtime {
  const cache = runtimeCache(checkout);
  const request = { packages: runtimePackages(architecture), allowUntested };
  const debian = openDebian(cache, architecture);
  const resolution = resolvePackages(debian, request);
  const { archive, places, untested, currentAsOf } = resolution;
  const native = architecture === machineArchitecture() ? archive : nativeArchive(cache, places);
  const runTool = buildTools(native, join(cache, "tools"));
  const files = resolution.files.filter(({ file }) => isRuntimeFile(file));
  const modules = ownModules.filter(({ program }) => !untested.has(program));
  const manifest = manifestOf(
    files.map(({ file }) => file),
    modules,
  );
  const tree = join(cache, architecture, basename(manifest.prefix));
  const compilerOf = (root: string): Compiler =>
    compilerFor(root, native, join(cache, architecture, "compiler"));
  if (!existsSync(tree)) {
    console.error(
      `package: building the runtime with Ceph ${manifest.ceph} from ${files.length} Debian packages`,
    );
    for (const stale of globSync("[0-9]*", { cwd: join(cache, architecture) })) {
      rmSync(join(cache, architecture, stale), { recursive: true });
    }
    const work = `${tree}.new`;
    archive.downloads.unpack(files, work);
    const packages = files.map((file) => describePackage(archive.downloads.path(file)));
    // `assemble` deletes the changelogs.
    writeFileSync(join(work, "security-fixes.json"), `${JSON.stringify(securityFixes(work, packages))}\n`);
    for (const module of modules) addModule(work, module, compilerOf(work));
    assemble(work, manifest.prefix, runTool);
    writeFileSync(join(work, "packages.json"), `${JSON.stringify(packages, null, 2)}\n`);
    writeFileSync(join(work, "manifest.json"), `${JSON.stringify(manifest)}\n`);
    renameSync(work, tree);
  }
  const marker = checkedMarker(cache, architecture, manifest.prefix);
  if (process.env.MICROCEPH_CHECK_LAYOUTS === "1" && !existsSync(marker)) {
    const build = { debian, archive, files, tree, compiler: compilerOf(tree) };
    verifyLayouts(modules, build, join(cache, architecture, "sources"));
    writeFileSync(marker, "");
  }
  const packages = JSON.parse(readFileSync(join(tree, "packages.json"), "utf8")) as RuntimePackage[];
  const newest = new Date(Math.max(...archive.lists.map(({ published }) => published.getTime())));
  const times = [currentAsOf, newest].map((time) => time.toISOString().replace(/\D/g, "").slice(0, 12));
  return { tree, manifest, runTool, packages, version: `ceph${manifest.ceph}.${times.join(".")}` };
}

/** The prefix depends on every package and on the build's own code, so two different runtimes never share one. */
function manifestOf(files: readonly string[], modules: readonly Module[]): RuntimeManifest {
  const versionOf = (name: string): string => {
    const version = /_(?:\d+%3a)?(\d+\.\d+\.\d+)/.exec(
      files.find((file) => file.startsWith(`${name}_`)) ?? "",
    )?.[1];
    if (version === undefined) throw new Error(`Debian has no package ${name}`);
    return version;
  };
  const hash = createHash("sha256").update(files.join());
  for (const file of modules.flatMap(moduleSources)) hash.update(readFileSync(file));
  for (const source of globSync("**/*.ts", { cwd: import.meta.dirname }).sort()) {
    hash.update(readFileSync(join(import.meta.dirname, source)));
  }
  const ceph = versionOf("ceph-mon");
  // `relocate` needs a prefix of at most 25 characters.
  const prefix = `${runtimesDirectory}/${Number.parseInt(ceph, 10)}-${hash.digest("hex").slice(0, 7)}`;
  return { prefix, ceph, etcd: versionOf("etcd-server") };
}

function assemble(tree: string, prefix: string, runTool: RunTool): void {
  const kept = new Set([...runtimePrograms, ...hostTools, "kmod"]);
  const otherPrograms = globSync("usr/{bin,sbin}/*", { cwd: tree }).filter(
    (path) => !kept.has(basename(path)) && !/^python3[\d.]*$/.test(basename(path)),
  );
  // Debian builds extension modules for the next Python version, too.
  const abi = `.cpython-${readlinkSync(join(tree, "usr/bin/python3")).replace(/\D/g, "")}-`;
  const otherModules = globSync("usr/lib/python3/**/*.cpython-*.so", { cwd: tree }).filter(
    (path) => !path.includes(abi),
  );
  for (const path of [...globSync([...unusedPaths], { cwd: tree }), ...otherPrograms, ...otherModules]) {
    rmSync(join(tree, path), { recursive: true, force: true });
  }
  normalize(tree);
  const elves = readElves(tree, runTool);
  const faults = unresolved(elves, elves);
  if (faults.length > 0) throw new Error(`The runtime is not self-contained:\n${faults.join("\n")}`);
  relocate(tree, prefix, elves, runTool);
  writeLaunchers(tree, prefix);
  // The runtime is read-only, so Python could not cache its bytecode there.
  const modules = globSync(["usr/lib/python3*", "usr/share/ceph/mgr"], { cwd: tree }).sort();
  const options = ["-q", "--invalidation-mode", "unchecked-hash", "-s", tree, "-p", prefix];
  runTool("python3", ["-m", "compileall", ...options, ...modules.map((path) => join(tree, path))]);
}

if (import.meta.main) {
  const checkout = join(import.meta.dirname, "..", "..", "..");
  console.log(orExit(() => buildRuntime(checkout, machineArchitecture(), { allowUntested: true })).tree);
}
