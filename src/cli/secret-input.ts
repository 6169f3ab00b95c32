import { readFile } from "node:fs/promises";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { isMisread, misreadRule } from "#ids/misread-text.ts";
import { secretFormatOf } from "#ids/secret-formats.ts";
import { type Login, mayBeginCredentials, parseCredentials } from "./credentials-file.ts";
import type { CliIo } from "./io.ts";

// A secret should not be an argument, because every user of the host can see arguments.

export const passphraseVariable = "MICROCEPH_PASSPHRASE";

export const longestPassphrase = 1024;

/** Earlier versions sealed backups with files in these encodings, which have no byte-order mark to name them. */
const unmarkedEncodings = ["utf-16le", "utf-16be", "windows-1252"];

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
  /** If `text` is misread, the first line in other encodings. These are guesses, and must never seal anything new. */
  readonly decoded: readonly string[];
}

/** Reads a secret of one line, and refuses a file that holds something else. Throws USAGE. */
export async function readSecret(io: CliIo, source: SecretSource): Promise<string> {
  return secretLine((await readInput(io, source)).text, source.what);
}

/** Like `readSecret`, for a password, which may also come from a credentials file. Throws USAGE. */
export async function readLogin(io: CliIo, source: Omit<SecretSource, "variable">): Promise<Login> {
  const { what, file = "-" } = source;
  let { text } = await readInput(io, source);
  if (file === "-" && io.isInteractive) return { password: asTyped(text, what) };
  // The writer of a plain password may keep the pipe open.
  if (file === "-" && mayBeginCredentials(text)) text += `\n${await remainingInput(io)}`;
  const login = loginIn(text, what);
  if (login.password !== login.password.trim())
    io.stderr.write(
      `Warning: the ${what} begins or ends with a space, which counts as part of the password.\n`,
    );
  return login;
}

function loginIn(text: string, what: string): Login {
  const login = parseCredentials(text);
  if (login !== null) {
    asTyped(Object.values(login).join(""), "credentials file");
    return login;
  }
  if (secretFormatOf(text) !== "a credentials file") return { password: secretLine(text, what) };
  throw new MicrocephError("USAGE", "the credentials file is incomplete", {
    hint: "The file needs the two lines username=USER and password=PASSWORD, or only the password itself.",
  });
}

/**
 * Reads the passphrase of a backup. The first line of any file is accepted as it is, because existing backups may be
 * encrypted with that line. Throws USAGE.
 */
export async function readPassphrase(io: CliIo, file: string | undefined, isNew: boolean): Promise<Secret> {
  const { text, bytes } = await readInput(io, {
    what: "passphrase",
    file,
    variable: passphraseVariable,
    isNew,
  });
  const format = secretFormatOf(text);
  if (format !== undefined) {
    io.stderr.write(
      `Warning: the passphrase is only the first line of ${format}, and may be easy to guess. Use another passphrase for new backups.\n`,
    );
  }
  const line = firstLine(text);
  const readings = isMisread(line)
    ? await Promise.all(unmarkedEncodings.map((one) => decode(bytes, one)))
    : [];
  return {
    text: line,
    undecoded: bytes.toString().split(/\r?\n/)[0] ?? "",
    decoded: readings
      .map(firstLine)
      .filter((one) => /^[\P{Cc}\t]+$/u.test(one) && one.length <= longestPassphrase),
  };
}

/** Reads a key of several lines from a file, or from standard input for `-`. The daemon validates it. Throws USAGE. */
export async function readKey(io: CliIo, file: string, what: string): Promise<string> {
  return file === "-" ? remainingInput(io) : decode(await secretFile(file, what));
}

/** `savedText`, whose library is loaded on demand. */
export async function decode(bytes: Uint8Array, unmarked?: string): Promise<string> {
  return (await import("#files/saved-text.ts")).savedText(bytes, unmarked);
}

/** `text` is the whole file or variable, or one line of standard input. */
async function readInput(
  io: CliIo,
  { what, file, variable, isNew }: SecretSource,
): Promise<{ text: string; bytes: Buffer }> {
  const value = file === undefined && variable !== undefined ? io.env[variable] : undefined;
  if (value) return { text: value, bytes: Buffer.from(value) };
  if (file !== undefined && file !== "-") {
    const bytes = await secretFile(file, what);
    return { text: await decode(bytes), bytes };
  }
  const text = await io.ask(io.isInteractive ? `Enter the ${what}: ` : "", { secret: true });
  const hint = `Type it in a terminal, or use --${/password|passphrase/.exec(what)?.[0] ?? "secret-key"}-file FILE.`;
  if (text === null || text === "") throw new MicrocephError("USAGE", `no ${what} was entered`, { hint });
  if (isNew && io.isInteractive && text !== (await io.ask(`Repeat the ${what}: `, { secret: true })))
    throw new MicrocephError("USAGE", `the two entries of the ${what} differ, so nothing was changed`);
  return { text, bytes: io.pipedBytes?.() ?? Buffer.from(text) };
}

async function remainingInput(io: CliIo): Promise<string> {
  const lines: string[] = [];
  for (let line = await io.ask(""); line !== null; line = await io.ask("")) lines.push(line);
  return lines.join("\n");
}

function secretFile(file: string, what: string): Promise<Buffer> {
  return readFile(file).catch((error: unknown) => {
    // The rest of the message is the file's name, which may be the secret itself.
    const [reason] = messageOf(error).split(",");
    throw new MicrocephError("USAGE", `cannot read the ${what} from its file (${reason})`);
  });
}

function secretLine(text: string, what: string): string {
  const hint = `Nothing was changed. Use a plain text file that has only the ${what} on its first line.`;
  const format = secretFormatOf(text);
  if (format !== undefined) throw new MicrocephError("USAGE", `${format} was given as the ${what}`, { hint });
  const line = firstLine(text);
  if (line.trim() === "" && text.trim() !== "")
    throw new MicrocephError("USAGE", `the file with the ${what} begins with an empty line`, { hint });
  return asTyped(line, what);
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
