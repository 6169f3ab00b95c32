import { basename } from "node:path";
import type { Elf } from "./elf.ts";

/** libthread_db calls these functions in the debugger that loads it. */
const providedByDebugger = /^ps_/;

/**
 * Describe every library and symbol that one of `binaries` needs and none of `providers` has. A plugin takes symbols
 * from the program that loads it, so a symbol may come from any provider.
 */
export function unresolved(binaries: readonly Elf[], providers: readonly Elf[]): string[] {
  const libraries = new Set(providers.map(({ soname, path }) => soname ?? basename(path)));
  const symbols = new Set(providers.flatMap(({ exports }) => exports));
  return binaries.flatMap(({ path, needed, imports }) => {
    const missingLibraries = needed.filter((soname) => !libraries.has(soname));
    if (missingLibraries.length > 0) return [`${path} needs the library ${missingLibraries.join(", ")}`];
    const missing = imports.filter((symbol) => !symbols.has(symbol) && !providedByDebugger.test(symbol));
    return missing.length === 0 ? [] : [`${path} needs the symbol ${missing.slice(0, 5).join(", ")}`];
  });
}
