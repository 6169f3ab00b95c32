import { globSync } from "node:fs";
import { basename, join } from "node:path";

/** The shell and Python files in `src`, by the path in `dist` at which the programs find them at run time. */
export function helperScripts(): Map<string, string> {
  const source = join(import.meta.dirname, "..", "..", "src");
  const paths = globSync("**/*.{sh,py}", { cwd: source }).sort();
  return new Map(
    paths.map((path) => [/^python\/(.*)/.exec(path)?.[1] ?? basename(path), join(source, path)]),
  );
}
