// Compiles our module for Samba (docs/design/shares.md#sambas-modules). scripts/lab/tree.sh does the same for the lab.
import { globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import type { Archive } from "../../debian/archive.ts";
import { loaderIn, unpackTools } from "./tools.ts";

const sourceDirectory = join(import.meta.dirname, "../../../packaging/samba");
const mainSource = join(sourceDirectory, "vfs_microceph.c");

/** The module's main file and the files that it includes. */
export function sambaModuleSources(): string[] {
  return globSync(join(sourceDirectory, "*.[ch]")).sort();
}

/**
 * Adds the module to a runtime whose Samba is of the tested series. Any other Samba would refuse to load it.
 * @param native the archive of this machine's architecture, which has the cross compilers
 * @param cache a directory in which the compiler is kept
 */
export function addSambaModule(tree: string, native: Archive, cache: string): void {
  const libraries = dirname(loaderIn(tree));
  const triplet = basename(libraries);
  const runTool = unpackTools(
    native,
    ["cpp", "binutils"].map((name) => `${name}-${triplet.replace("_", "-")}`),
    cache,
  );
  // gcc's driver would start these programs without their own dynamic loader.
  const [compiler = "cc1"] = globSync(`usr/libexec/gcc*/${triplet}/*/cc1`, { cwd: cache });
  // On RISC-V, only the driver knows the defaults.
  const target = triplet.startsWith("riscv64") ? ["-march=rv64gc", "-mabi=lp64d"] : [];
  const work = mkdtempSync(join(tmpdir(), "microceph-module-"));
  const [assembly, object] = [join(work, "module.s"), join(work, "module.o")];
  try {
    runTool(compiler, ["-quiet", "-nostdinc", "-O2", "-fPIC", ...target, "-o", assembly, mainSource]);
    runTool(`usr/bin/${triplet}-as`, [...target, "-o", object, assembly]);
    const module = join(tree, libraries, "samba/vfs/microceph.so");
    runTool(`usr/bin/${triplet}-ld.bfd`, ["-shared", "-s", "-z", "relro", "-z", "now", "-o", module, object]);
  } finally {
    rmSync(work, { recursive: true });
  }
}
