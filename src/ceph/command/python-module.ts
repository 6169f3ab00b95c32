import { pythonFinds } from "../../process/program-environment.ts";

/**
 * The command that runs the function `main` of one of our Python modules. The command starts `ceph`, because that is
 * the only way to find a Python interpreter in every kind of installation. Our `sitecustomize.py` then runs the module
 * instead of `ceph`'s own code.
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
