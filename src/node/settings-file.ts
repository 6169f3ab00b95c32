import { readFileSync } from "node:fs";
import { MicrocephError, messageOf } from "../errors/microceph-error.ts";
import { savedText } from "../files/saved-text.ts";

/** Not `util.parseEnv`: it ends a value at an escaped quote, which systemd takes. */
const assignment = /^[ \t]*(?:export[ \t]+)?(\w+)[ \t]*=[ \t]*(?:"((?:\\.|[^"\\])*)"|'([^']*)'|(.*))/gm;

/**
 * The variables of a file like /etc/default/microcephd; none when it is missing. systemd reads it, too, but keeps a comment
 * in the value before it, and skips what follows `export` or a byte-order mark: a node meant to be shut would be open.
 */
export function readSettingsFile(path: string): Record<string, string | undefined> {
  let text: string;
  try {
    text = savedText(readFileSync(path));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return {};
    throw new MicrocephError("USAGE", `cannot read ${path}: ${messageOf(error)}`, { cause: error });
  }
  const lines = text.split(/\r\n?|\n/).filter((line) => !/^\s*[#;]/.test(line));
  const said = [...lines.join("\n").replaceAll("\\\n", "").matchAll(assignment)];
  return Object.fromEntries(
    said.map(([, name, double, single, bare]) => [
      name,
      (double?.replace(/\\(["\\$`])/g, "$1") ?? single ?? bare?.replace(/(^|\s)#.*/, ""))?.trim() ||
        undefined,
    ]),
  );
}

/** The words of a command line; quotes hold blanks together. */
export function wordsOf(line: string): string[] {
  const words = line.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return words.map((word) => word.replace(/"([^"]*)"|'([^']*)'/g, "$1$2"));
}
