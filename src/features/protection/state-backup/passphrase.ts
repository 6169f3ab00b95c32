import type { CliIo } from "#cli/io.ts";
import {
  longestPassphrase,
  readPassphrase,
  type Secret,
  passphraseVariable as variable,
} from "#cli/secret-input.ts";
import type { Session } from "#cli/session.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { isMisread, misreadRule, typedAndMisread } from "#ids/misread-text.ts";

export const passphraseOption = [
  "--passphrase-file <file>",
  `file with the passphrase on its first line, or - for standard input (default: $${variable})`,
] as const;

const misreadWarning =
  "Warning: this backup was encrypted with a misread passphrase, because the passphrase was not plain UTF-8 text. Save the passphrase as UTF-8, and create a new backup with: microceph cluster backup FILE --passphrase-file FILE";

/** Throws USAGE. */
export async function passphraseOf(io: CliIo, file: string | undefined, isNew: boolean): Promise<Secret> {
  if (file !== undefined || io.env[variable]) return readPassphrase(io, file, isNew);
  throw new MicrocephError(
    "USAGE",
    `a passphrase is required: use --passphrase-file FILE, or set $${variable}`,
  );
}

/** The passphrase, followed by the texts that earlier versions made of it, depending on how it had been saved. */
function sealedForms({ text, undecoded, decoded }: Secret): string[] {
  const utf16 = Buffer.from(`\ufeff${text}\r\n`, "utf16le");
  const piped = [utf16, utf16.subarray(2), Buffer.from(utf16).swap16()].map(
    (bytes) => bytes.toString().split(/[\r\n]/)[0] ?? "",
  );
  const saved = [...decoded, ...typedAndMisread(text), `\ufeff${text}`].flatMap((form) => [
    form,
    `${form}\r`,
  ]);
  const others = [undecoded, ...saved, ...piped].filter(({ length }) => length <= longestPassphrase);
  // UTF-16 that is misread is twice as long as the passphrase.
  return [...new Set([decoded.length > 0 ? text.slice(0, longestPassphrase) : text, ...others])];
}

/** Describes a blank at either end of a passphrase, where an editor does not show it. */
export function blankOf(passphrase: string): string | null {
  if (passphrase !== passphrase.trimEnd()) return "the passphrase ends with a space";
  return passphrase === passphrase.trimStart() ? null : "the passphrase begins with a space";
}

function withCauseNamed(error: MicrocephError, passphrase: string): MicrocephError {
  if (isMisread(passphrase)) {
    const hint = `The passphrase ${misreadRule}. Save it as UTF-8, and try again.`;
    return new MicrocephError(error.code, error.message, { data: error.data, hint });
  }
  const blank = blankOf(passphrase);
  const hint =
    blank === null
      ? "Check the passphrase. If the passphrase file had a trailing space when the backup was created, that space is part of the passphrase."
      : `Note that ${blank}. Remove the space and try again.`;
  return new MicrocephError(error.code, error.message, { data: error.data, hint });
}

/** Reads a backup's passphrase, and calls `open` with each of its forms until the daemon accepts one. */
export async function withPassphrase<Reply>(
  { io, tell }: Session,
  file: string | undefined,
  open: (passphrase: string) => Promise<Reply>,
): Promise<Reply> {
  const given = await passphraseOf(io, file, false);
  let refusal: unknown;
  for (const passphrase of sealedForms(given)) {
    try {
      const reply = await open(passphrase);
      if (![given.text, ...given.decoded].includes(passphrase) || isMisread(passphrase))
        tell(misreadWarning, (text) => `${text}\n`);
      return reply;
    } catch (error) {
      if (!isMicrocephError(error, "BACKUP_REFUSED") || error.data.cause !== "passphrase") throw error;
      refusal ??= withCauseNamed(error, given.text);
    }
  }
  throw refusal;
}
