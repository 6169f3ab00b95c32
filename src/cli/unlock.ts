import { isPkcs12 } from "../files/pkcs12.ts";
import { asTyped, firstLine, passphraseVariable as variable } from "./secret-input.ts";

/** The time that the user gets to type a passphrase. */
const promptTimeoutMs = 300_000;

/**
 * Converts a PKCS#12 file or an encrypted key to unencrypted PEM. openssl reads the passphrase from the environment, or
 * prompts for it on the terminal without echo. Any other file, and a file that cannot be opened, is returned unchanged,
 * and the daemon reports what is wrong with it. Throws USAGE if the passphrase in the environment is misread.
 */
export function unlocked(bytes: Buffer, part: "certificate" | "key"): Buffer {
  const isBundle = isPkcs12(bytes);
  if (!isBundle && !(part === "key" && bytes.includes("ENCRYPTED"))) return bytes;
  const command = isBundle ? ["pkcs12", "-nodes"] : ["pkey"];
  const given = firstLine(process.env[variable] ?? "");
  const withoutPrompt = ["-passin", given === "" ? "pass:" : `env:${variable}`];
  const { spawnSync } = process.getBuiltinModule("node:child_process");
  for (const passphrase of process.getBuiltinModule("node:tty").isatty(0)
    ? [withoutPrompt, []]
    : [withoutPrompt]) {
    const { status, stdout } = spawnSync("openssl", [...command, ...passphrase], {
      input: bytes,
      env: { ...process.env, [variable]: given },
      timeout: promptTimeoutMs,
    });
    if (status === 0) return stdout;
  }
  asTyped(given, `passphrase in $${variable}`);
  return bytes;
}
