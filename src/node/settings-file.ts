import { readFileSync } from "node:fs";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { savedText } from "#files/saved-text.ts";

/** `util.parseEnv` is not used, because it ends a value at an escaped quote, which systemd accepts. */
const assignment = /^[ \t]*(?:export[ \t]+)?(\w+)[ \t]*=[ \t]*(?:"((?:\\.|[^"\\])*)"|'([^']*)'|(.*))/gm;

export interface SettingsFile {
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Text that is neither an assignment nor a comment. */
  readonly strayLines: readonly string[];
}

/**
 * Reads a settings file such as /etc/default/microcephd. A missing file counts as empty. systemd loads the same file
 * into the environment, but misreads some lines: it keeps a trailing comment as part of the value, and skips a line
 * that starts with `export` or a byte-order mark. If microcephd relied on systemd's values, a join window that the
 * operator meant to close could be open.
 */
export function readSettingsFile(path: string): SettingsFile {
  let text: string;
  try {
    text = savedText(readFileSync(path));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return { variables: {}, strayLines: [] };
    throw new MicrocephError("USAGE", `cannot read ${path}: ${messageOf(error)}`, { cause: error });
  }
  const lines = text.split(/\r\n?|\n/).filter((line) => !/^\s*[#;]/.test(line));
  const content = lines.join("\n").replaceAll("\\\n", "");
  const variables = Object.fromEntries(
    [...content.matchAll(assignment)].map(([, name, double, single, bare]) => [
      name,
      (double?.replace(/\\(["\\$`])/g, "$1") ?? single ?? bare?.replace(/(^|\s)#.*/, ""))?.trim() ||
        undefined,
    ]),
  );
  const rest = content.replace(assignment, "").split("\n");
  return { variables, strayLines: rest.map((line) => line.trim()).filter((line) => /^[^#;]/.test(line)) };
}

/** Splits a command line into arguments. Spaces inside quotes do not split. */
export function splitArguments(line: string): string[] {
  const args = line.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return args.map((word) => word.replace(/"([^"]*)"|'([^']*)'/g, "$1$2"));
}
