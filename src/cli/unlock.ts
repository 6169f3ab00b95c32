import { isPkcs12 } from "../files/pkcs12.ts";

const variable = "MICROCEPH_PASSPHRASE";
/** Time to type a passphrase. */
const askMs = 300_000;

/**
 * A PKCS#12 file or a key with a passphrase, as PEM. openssl takes the passphrase from the environment, or asks for it on
 * the terminal without showing it. Whatever else, and what does not open, stays as it is: the daemon says what it is.
 */
export function unlocked(bytes: Buffer, part: "certificate" | "key"): Buffer {
  const isBundle = isPkcs12(bytes);
  if (!isBundle && !(part === "key" && bytes.includes("ENCRYPTED"))) return bytes;
  const command = isBundle ? ["pkcs12", "-nodes"] : ["pkey"];
  const unasked = ["-passin", process.env[variable] === undefined ? "pass:" : `env:${variable}`];
  const { spawnSync } = process.getBuiltinModule("node:child_process");
  for (const passphrase of process.getBuiltinModule("node:tty").isatty(0) ? [unasked, []] : [unasked]) {
    const { status, stdout } = spawnSync("openssl", [...command, ...passphrase], {
      input: bytes,
      timeout: askMs,
    });
    if (status === 0) return stdout;
  }
  return bytes;
}
