import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Sources } from "./inputs.ts";

const git = (root: string, ...args: string[]): string =>
  execFileSync("git", ["--no-optional-locks", "-C", root, ...args], { encoding: "utf8" });

const ignored = /^(?:\.git|node_modules|dist|__pycache__)$/;

/** Reads every source file of a checkout, whether it is committed or not. */
export function readSources(root: string): Sources {
  const pathsIn = (directory: string): string[] =>
    readdirSync(join(root, directory), { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name);
      if (ignored.test(entry.name)) return [];
      if (entry.isDirectory()) return pathsIn(path);
      return entry.isFile() ? [path] : [];
    });
  return new Map(pathsIn(".").map((path) => [path, readFileSync(join(root, path), "latin1")]));
}

/** Returns the short ID of the commit, followed by `+` if there are uncommitted changes. */
export function commitOf(root: string): string {
  const changed = git(root, "status", "--porcelain") !== "";
  return `${git(root, "rev-parse", "HEAD").slice(0, 7)}${changed ? "+" : ""}`;
}
