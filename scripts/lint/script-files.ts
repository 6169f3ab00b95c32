import { globSync, readFileSync } from "node:fs";
import { basename, extname, join, relative } from "node:path";

export interface ScriptFile {
  /** The path relative to the checkout. */
  readonly path: string;
  readonly language: "python" | "shell";
}

/** Finds all Python and shell files of a checkout, by their extension or their `#!` line. */
export function findScripts(root: string): ScriptFile[] {
  const patterns = ["*", "{.ci,.github,bin,docs,packaging,scripts,snap,src,test}/**/*"];
  return globSync(patterns, { cwd: root, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .flatMap((entry) => {
      const file = join(entry.parentPath, entry.name);
      const language = languageOf(file);
      return language === undefined ? [] : [{ path: relative(root, file), language }];
    });
}

function languageOf(file: string): ScriptFile["language"] | undefined {
  const extension = extname(file);
  const text = extension === "" ? readFileSync(file, "latin1") : "";
  if (extension === ".py" || /^#!.*\bpython/.test(text)) return "python";
  if (extension === ".sh" || /^#!.*\b(ba|da)?sh\b/.test(text)) return "shell";
  return undefined;
}

/** Removes the exempt files. An exempt file that is no longer at its path is recognised by its name in any directory. */
export function withoutExempt<T extends { readonly path: string }>(
  files: readonly T[],
  exempt: readonly string[],
): T[] {
  const movedNames = exempt
    .filter((old) => files.every(({ path }) => path !== old))
    .map((old) => basename(old));
  return files.filter(({ path }) => !exempt.includes(path) && !movedNames.includes(basename(path)));
}
