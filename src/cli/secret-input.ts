import { readFile } from "node:fs/promises";
import { MicrocephError, messageOf } from "../errors/microceph-error.ts";
import { savedText } from "../files/saved-text.ts";
import { isMisread, misreadRule } from "../ids/misread-text.ts";
import type { CliIo } from "./io.ts";

// A secret should not be an argument, because every user of the host can see arguments.

export const passphraseVariable = "MICROCEPH_PASSPHRASE";

export interface SecretSource {
  /** The name of the secret in prompts and errors, such as `passphrase`. */
  readonly what: string;
  /** A file with the secret on its first line, or `-` for standard input. */
  readonly file: string | undefined;
  /** The environment variable that is read if no file is given. */
  readonly variable?: string;
  /** True if a typing error could be stored, so that a terminal must ask twice. */
  readonly isNew?: boolean;
}

export interface Secret {
  /** It may be misread. Pass it through `asTyped` unless it only has to open something that exists. */
  readonly text: string;
  /** The first line of the file or variable as UTF-8, with its byte-order mark and a final carriage return. */
  readonly undecoded: string;
}

/** Reads a secret from a file, a variable, standard input or the terminal. Throws USAGE. */
export async function readSecret(io: CliIo, { what, file, variable, isNew }: SecretSource): Promise<Secret> {
  const value = file === undefined && variable !== undefined ? io.env[variable] : undefined;
  if (value) return { text: firstLine(value), undecoded: value.split(/\r?\n/)[0] ?? "" };
  if (file !== undefined && file !== "-") {
    const bytes = await secretFile(file, what);
    return { text: firstLine(savedText(bytes)), undecoded: bytes.toString().split(/\r?\n/)[0] ?? "" };
  }
  const text = await io.ask(io.isInteractive ? `Enter the ${what}: ` : "", { secret: true });
  if (text === null || text === "") throw new MicrocephError("USAGE", `no ${what} was entered`);
  if (isNew && io.isInteractive && text !== (await io.ask(`Repeat the ${what}: `, { secret: true })))
    throw new MicrocephError("USAGE", `the two entries of the ${what} differ, so nothing was changed`);
  return { text, undecoded: text };
}

/** Reads a secret that is about to be stored. Throws USAGE. */
export async function readNewSecret(io: CliIo, source: Omit<SecretSource, "isNew">): Promise<string> {
  return asTyped((await readSecret(io, { ...source, isNew: true })).text, source.what);
}

/** Throws USAGE. */
export function secretFile(file: string, what: string): Promise<Buffer> {
  return readFile(file).catch((error: unknown) => {
    throw new MicrocephError("USAGE", `cannot read the ${what}: ${messageOf(error)}`);
  });
}

/** The first line of a text, without a byte-order mark. */
export function firstLine(text: string): string {
  return text.replace(/^\ufeff/, "").split(/[\r\n]/)[0] ?? "";
}

/** Returns the text unless it is misread. The encoding is not guessed, because code pages look alike. Throws USAGE. */
export function asTyped(text: string, what: string): string {
  if (!isMisread(text)) return text;
  throw new MicrocephError("USAGE", `the ${what} ${misreadRule}`, {
    hint: "Nothing was changed. Save the file or script as UTF-8, or set the terminal to UTF-8, and run the command again.",
  });
}
