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
  const whole = process.env[variable] ?? "";
  const given = firstLine(whole);
  const { spawnSync } = process.getBuiltinModule("node:child_process");
  // The script that sets the variable may have encrypted the key with all of it. Null stands for the prompt.
  const attempts: (string | null)[] = [...new Set([given, whole])];
  if (process.getBuiltinModule("node:tty").isatty(0)) attempts.push(null);
  for (const passphrase of attempts) {
    const source = passphrase === null ? [] : ["-passin", passphrase === "" ? "pass:" : `env:${variable}`];
    const { status, stdout } = spawnSync("openssl", [...command, ...source], {
      input: bytes,
      env: { ...process.env, [variable]: passphrase ?? "" },
      timeout: promptTimeoutMs,
    });
    if (status === 0) return stdout;
  }
  asTyped(given, `passphrase in $${variable}`);
  return bytes;
}
