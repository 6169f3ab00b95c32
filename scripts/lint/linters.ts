import { spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { treesDirectory } from "../lab/trees.ts";
import { findScripts, withoutExempt } from "./script-files.ts";

const root = join(import.meta.dirname, "../..");
const tree = join(treesDirectory(), "linters");

/** Runs ruff, mypy and shellcheck on the files that are not exempt, and returns the exit code of each linter that ran. */
export function lintScripts(): number[] {
  const exempt = readFileSync(join(import.meta.dirname, "exempt.txt"), "utf8").split("\n");
  const files = withoutExempt(findScripts(root), exempt);
  const python = files.filter(({ language }) => language === "python").map(({ path }) => path);
  const shell = files.filter(({ language }) => language === "shell").map(({ path }) => path);
  const config = (name: string): string => join(import.meta.dirname, name);
  const linters = [
    { command: ["ruff", "check", "--config", config("ruff.toml")], paths: python },
    {
      command: ["python3", "-B", "-m", "mypy", "--config-file", config("mypy.ini")],
      paths: python.filter((path) => path.startsWith("src/")),
    },
    { command: ["shellcheck", "--external-sources"], paths: shell },
  ];
  return linters
    .filter(({ paths }) => paths.length > 0)
    .map(({ command, paths }) => runInTree([...command, ...paths]));
}

/** Runs a binary of the linters' tree with that tree's dynamic loader and libraries, which needs no root. */
function runInTree([binary = "", ...args]: readonly string[]): number {
  const [loader] = globSync(join(tree, "usr/lib/*-linux-gnu/ld-linux-*.so.*"));
  if (loader === undefined) {
    console.error(`Error: ${tree} has no linters. Run as root: sh scripts/lint/tree.sh [MISSING_PROGRAM]`);
    return 3;
  }
  const { status } = spawnSync(
    loader,
    ["--library-path", dirname(loader), join(tree, "usr/bin", binary), ...args],
    {
      cwd: root,
      env: { LANG: "C.UTF-8", PYTHONHOME: join(tree, "usr") },
      stdio: "inherit",
    },
  );
  return status ?? 1;
}
