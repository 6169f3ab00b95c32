// Build the Ceph runtime for this machine's architecture, and print the directory that holds it:
//   build.ts
import { createHash } from "node:crypto";
import { existsSync, globSync, readFileSync, readlinkSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { type RuntimeManifest, runtimesDirectory } from "../../../src/process/runtime.ts";
import { Archive } from "../archive.ts";
import { run } from "../run.ts";
import { hostTools, isRuntimeFile, runtimePackages, runtimePrograms, unusedPaths } from "./contents.ts";
import { readElves } from "./elf.ts";
import { describePackage, type RuntimePackage, securityFixes } from "./inventory.ts";
import { writeLaunchers } from "./launchers.ts";
import { normalize, relocate } from "./relocate.ts";
import { addSambaModule, sambaModuleSource } from "./samba-module.ts";
import { buildTools, type RunTool } from "./tools.ts";
import { unresolved } from "./unresolved.ts";
import { archiveAge, chooseVersions, otherSuites, runtimeSuite, untestedVersions } from "./versions.ts";

export interface Runtime {
  /** The built tree. It runs only after it has been copied or mounted to `manifest.prefix`. */
  readonly tree: string;
  readonly manifest: RuntimeManifest;
  readonly packages: readonly RuntimePackage[];
  /** When Debian published the newest of the suites that the build consulted, as YYYYMMDDHHMM. */
  readonly date: string;
  readonly runTool: RunTool;
}

export function machineArchitecture(): string {
  return run("dpkg", ["--print-architecture"]).trim();
}

/** The directory that keeps Debian's packages, the build tools and the built runtimes between builds. */
export function runtimeCache(checkout: string): string {
  return process.env.MICROCEPH_RUNTIME_CACHE ?? join(checkout, "dist", "runtime");
}

/** Debian's archive for an architecture, with today's package lists. */
export function openArchive(cache: string, architecture: string): Archive {
  const directory = join(cache, architecture, "archive");
  const archive = new Archive(directory, { suite: runtimeSuite, architecture, otherSuites });
  archive.update();
  return archive;
}

/** Build the runtime from what Debian's archive has today, or reuse the tree if that has not changed. */
export function buildRuntime(checkout: string, architecture: string): Runtime {
  const cache = runtimeCache(checkout);
  const archive = openArchive(cache, architecture);
  const native = architecture === machineArchitecture() ? archive : openArchive(cache, machineArchitecture());
  const runTool = buildTools(native, join(cache, "tools"));
  const dates = archive.dates();
  const choice = chooseVersions(archive, runtimePackages(architecture));
  for (const line of [...archiveAge(dates, new Date()), ...choice.report]) console.error(`package: ${line}`);
  const files = choice.files.filter(isRuntimeFile);
  const manifest = manifestOf(files);
  const tree = join(cache, architecture, basename(manifest.prefix));
  if (!existsSync(tree)) {
    console.error(
      `package: building the runtime with Ceph ${manifest.ceph} from ${files.length} Debian packages`,
    );
    for (const stale of globSync("[0-9]*", { cwd: join(cache, architecture) })) {
      rmSync(join(cache, architecture, stale), { recursive: true });
    }
    const work = `${tree}.new`;
    archive.unpack(files, work);
    const packages = files.map((file) => describePackage(archive.path(file)));
    // `assemble` deletes the changelogs.
    writeFileSync(join(work, "security-fixes.json"), `${JSON.stringify(securityFixes(work, packages))}\n`);
    addSambaModule(work, packages, native, join(cache, architecture, "compiler"));
    assemble(work, manifest.prefix, runTool);
    writeFileSync(join(work, "packages.json"), `${JSON.stringify(packages, null, 2)}\n`);
    writeFileSync(join(work, "manifest.json"), `${JSON.stringify(manifest)}\n`);
    renameSync(work, tree);
  }
  const packages = JSON.parse(readFileSync(join(tree, "packages.json"), "utf8")) as RuntimePackage[];
  for (const line of untestedVersions(packages)) console.error(`package: ${line}`);
  const newest = new Date(Math.max(...dates.map(({ published }) => published.getTime())));
  return { tree, manifest, runTool, packages, date: newest.toISOString().replace(/\D/g, "").slice(0, 12) };
}

/** The prefix depends on every package and on the build's own code, so two different runtimes never share one. */
function manifestOf(files: readonly string[]): RuntimeManifest {
  const versionOf = (name: string): string => {
    const version = /_(?:\d+%3a)?(\d+\.\d+\.\d+)/.exec(
      files.find((file) => file.startsWith(`${name}_`)) ?? "",
    )?.[1];
    if (version === undefined) throw new Error(`Debian has no package ${name}`);
    return version;
  };
  const hash = createHash("sha256").update(files.join()).update(readFileSync(sambaModuleSource));
  for (const source of globSync("*.ts", { cwd: import.meta.dirname }).sort()) {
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
  console.log(buildRuntime(join(import.meta.dirname, "..", "..", ".."), machineArchitecture()).tree);
}
