import { isPkcs12 } from "../files/pkcs12.ts";

const variable = "MICROCEPH_PASSPHRASE";
/** The time that the user gets to type a passphrase. */
const promptTimeoutMs = 300_000;

/**
 * Converts a PKCS#12 file or an encrypted key to unencrypted PEM. openssl reads the passphrase from the environment, or
 * prompts for it on the terminal without echo. Any other file, and a file that cannot be opened, is returned unchanged,
 * and the daemon reports what is wrong with it.
 */
export function unlocked(bytes: Buffer, part: "certificate" | "key"): Buffer {
  const isBundle = isPkcs12(bytes);
  if (!isBundle && !(part === "key" && bytes.includes("ENCRYPTED"))) return bytes;
  const command = isBundle ? ["pkcs12", "-nodes"] : ["pkey"];
  const withoutPrompt = ["-passin", process.env[variable] === undefined ? "pass:" : `env:${variable}`];
  const { spawnSync } = process.getBuiltinModule("node:child_process");
  for (const passphrase of process.getBuiltinModule("node:tty").isatty(0)
    ? [withoutPrompt, []]
    : [withoutPrompt]) {
    const { status, stdout } = spawnSync("openssl", [...command, ...passphrase], {
      input: bytes,
      timeout: promptTimeoutMs,
    });
    if (status === 0) return stdout;
  }
  return bytes;
}
