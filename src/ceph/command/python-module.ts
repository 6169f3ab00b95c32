import { pythonFinds } from "../../process/program-environment.ts";

/**
 * The command that runs the function `main` of one of our Python modules. Only the `ceph` program is sure to have a
 * Python in every kind of installation, so its `sitecustomize.py` runs the module instead of the program.
 */
export function pythonModuleCommand(
  directory: string,
  module: string,
): { readonly argv: readonly [string, ...string[]]; readonly env: Readonly<Record<string, string>> } {
  return {
    argv: ["ceph", "--version"],
    env: { ...pythonFinds(import.meta.dirname, directory), MICROCEPH_PYTHON_MODULE: module, PYTHONUTF8: "1" },
  };
}
