import { globSync, lstatSync, readFileSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { run } from "../run.ts";
import {
  type Elf,
  hasOverlappingSegments,
  largestPageSize,
  setElfType,
  startsAtLowestAddress,
} from "./elf.ts";
import { loaderIn, type RunTool } from "./tools.ts";

/** Make absolute symbolic links point into the tree where it has their target, and clear setuid and setgid bits. */
export function normalize(tree: string): void {
  run("find", [tree, "-type", "f", "-perm", "/6000", "-exec", "chmod", "ug-s", "{}", "+"]);
  const links = run("find", [tree, "-type", "l", "-lname", "/*"]).split("\n").filter(Boolean);
  for (const link of links) {
    const target = join(tree, readlinkSync(link));
    if (lstatSync(target, { throwIfNoEntry: false }) === undefined) continue;
    rmSync(link);
    symlinkSync(relative(dirname(link), target), link);
  }
}

/**
 * Make every executable among `elves` use this loader, and the libraries in this search path.
 *
 * Executables get DT_RPATH, which also applies to their libraries' dependencies and to dlopen(3). It applies only to
 * libraries without a search path of their own (ld.so(8)), so those lose theirs.
 */
function setLibraries(elves: readonly Elf[], loader: string, searchPath: string, runTool: RunTool): void {
  // The kernels of arm64 and ppc64el can have pages of up to 64 KiB.
  const pageSize = /aarch64|ld64/.test(basename(loader)) ? 65_536 : 4096;
  for (const { path, interpreter, soname, hasSearchPath } of elves) {
    // The C library and a few others can also be executed, but they are only ever loaded.
    if (interpreter !== null && soname === null) {
      patchProgram(path, loader, searchPath, runTool);
      const segments = runTool("readelf", ["-W", "--segments", path]);
      if (hasOverlappingSegments(segments)) throw new Error(`patchelf damaged ${path}: its segments overlap`);
      if (largestPageSize(segments) < pageSize) {
        throw new Error(`After patchelf, a kernel with pages of ${pageSize} bytes cannot load ${path}`);
      }
    } else if (hasSearchPath) runTool("patchelf", ["--remove-rpath", path]);
  }
}

function patchProgram(path: string, loader: string, searchPath: string, runTool: RunTool): void {
  // patchelf extends a program that is not position-independent downwards, and a shared object upwards. On ppc64el and
  // riscv64, Python and Go's programs have no room below them.
  const growsUpwards = startsAtLowestAddress(runTool("readelf", ["-W", "--segments", path]));
  if (growsUpwards) setElfType(path, "shared object");
  // In the other order, patchelf 0.18 gives Python, which is not position-independent, overlapping segments.
  runTool("patchelf", ["--force-rpath", "--set-rpath", searchPath, path]);
  runTool("patchelf", ["--set-interpreter", loader, path]);
  if (growsUpwards) setElfType(path, "executable");
}

/** Make every executable in `tree` use the loader and libraries below `prefix`, where the tree will be installed. */
export function relocate(tree: string, prefix: string, elves: readonly Elf[], runTool: RunTool): void {
  const loader = loaderIn(tree);
  const libraries = dirname(loader);
  const searchPath = ["", "/ceph", "/libnfsidmap", "/samba"]
    .map((directory) => `${libraries}${directory}`)
    .concat("usr/lib/ganesha")
    .map((directory) => join(prefix, directory))
    .join(":");
  setLibraries(elves, join(prefix, loader), searchPath, runTool);

  // These two paths are compiled in, and neither an environment variable nor an option overrides them.
  const [ganesha = "libganesha_nfsd.so"] = globSync("usr/lib/ganesha/libganesha_nfsd.so.*", { cwd: tree });
  symlinkSync(`${libraries}/ganesha`, join(tree, "ganesha"));
  patchString(join(tree, ganesha), `/${libraries}/ganesha`, join(prefix, "ganesha"));
  symlinkSync("etc/keepalived/keepalived.config-opts", join(tree, "vrrp.opts"));
  patchString(
    join(tree, "usr/sbin/keepalived"),
    "/etc/keepalived/keepalived.config-opts",
    join(prefix, "vrrp.opts"),
  );
  relocateSamba(tree, prefix, libraries);
}

/**
 * The path of Samba's helpers is too short to be replaced by one below the prefix, so smbd's launcher creates this link.
 * The snap may write to no other directory with a name that is short enough.
 */
export const sambaHelpersLink = "/opt/microceph/smb";

/** Samba's directories for modules and helpers are compiled in as well. */
function relocateSamba(tree: string, prefix: string, libraries: string): void {
  const [library = "libsamba-util.so"] = globSync(`${libraries}/libsamba-util.so.*.*`, { cwd: tree });
  const path = join(tree, library);
  const modules = `/${libraries}/samba`;
  symlinkSync(`${libraries}/samba`, join(tree, "samba"));
  // The library's former search path is the same string, and comes first in the file.
  const binary = readFileSync(path);
  const last = binary.lastIndexOf(`${modules}\0`);
  const rest = replaceString(binary.subarray(last), modules, join(prefix, "samba"));
  writeFileSync(path, Buffer.concat([binary.subarray(0, last), rest]));
  patchString(path, "/usr/libexec/samba", sambaHelpersLink);
}

function patchString(path: string, from: string, to: string): void {
  writeFileSync(path, replaceString(readFileSync(path), from, to));
}

/** Replace the only occurrence of a C string in a binary with one that is no longer. */
export function replaceString(binary: Buffer, from: string, to: string): Buffer {
  const original = Buffer.from(`${from}\0`);
  const offset = binary.indexOf(original);
  if (offset === -1 || binary.lastIndexOf(original) !== offset) {
    throw new Error(`The binary does not contain the string ${from} exactly once`);
  }
  if (Buffer.byteLength(to) >= original.length) throw new Error(`${to} does not fit in the place of ${from}`);
  const patched = Buffer.from(binary).fill(0, offset, offset + original.length);
  patched.write(to, offset);
  return patched;
}
