import { closeSync, openSync, readdirSync, readSync } from "node:fs";
import { join } from "node:path";
import type { RunTool } from "./tools.ts";

/** What the dynamic loader needs to know about one executable or shared library. */
export interface Elf {
  readonly path: string;
  /** The dynamic loader that an executable names; null for a library. */
  readonly interpreter: string | null;
  readonly soname: string | null;
  readonly hasSearchPath: boolean;
  /** The sonames of the libraries that it is linked against. */
  readonly needed: readonly string[];
  /** Symbols that it cannot run without, as `name` or `name@VERSION`. */
  readonly imports: readonly string[];
  /** Symbols that it defines. A versioned symbol is listed with and without its version. */
  readonly exports: readonly string[];
}

/** Every ELF file below `tree`, sorted by path. Symbolic links are not followed. */
export function readElves(tree: string, runTool: RunTool): Elf[] {
  return readdirSync(tree, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter(isElf)
    .sort()
    .map((path) => parseElf(path, runTool("readelf", ["-W", "--segments", "--dynamic", "--dyn-syms", path])));
}

/** Parse the output of `readelf -W --segments --dynamic --dyn-syms`. */
export function parseElf(path: string, output: string): Elf {
  const imports: string[] = [];
  const exports: string[] = [];
  // Num: Value Size Type Bind Vis [flags] Ndx Name
  const symbols =
    /^ *\d+: \S+ +\S+ \S+ +(GLOBAL|WEAK|UNIQUE) +\S+ +(?:\[.*\] +)?(\S+) ([^\s@]+)(?:@@?(\S+))?/gm;
  for (const [, binding, section, name = "", version] of output.matchAll(symbols)) {
    const versioned = version === undefined ? name : `${name}@${version}`;
    if (section !== "UND") exports.push(name, versioned);
    else if (binding !== "WEAK") imports.push(versioned);
  }
  return {
    path,
    interpreter: /\[Requesting program interpreter: (.+)\]/.exec(output)?.[1] ?? null,
    soname: /\(SONAME\).*\[(.+)\]/.exec(output)?.[1] ?? null,
    hasSearchPath: /\((?:RPATH|RUNPATH)\)/.test(output),
    needed: [...output.matchAll(/\(NEEDED\).*\[(.+)\]/g)].map(([, soname = ""]) => soname),
    imports,
    exports,
  };
}

/** Whether the output of `readelf -W --segments` shows two loadable segments at the same addresses. */
export function hasOverlappingSegments(output: string): boolean {
  // Type Offset VirtAddr PhysAddr FileSiz MemSiz
  const segments = [...output.matchAll(/^ +LOAD +\S+ (\S+) \S+ \S+ (\S+)/gm)]
    .map(([, address, size]) => ({ start: Number(address), end: Number(address) + Number(size) }))
    .sort((a, b) => a.start - b.start);
  return segments.some(({ start }, index) => start < (segments[index - 1]?.end ?? 0));
}

function isElf(path: string): boolean {
  const magic = Buffer.alloc(4);
  const file = openSync(path, "r");
  try {
    readSync(file, magic);
  } finally {
    closeSync(file);
  }
  return magic.toString("latin1") === "\x7fELF";
}
