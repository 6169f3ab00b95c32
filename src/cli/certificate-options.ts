import { isUtf8 } from "node:buffer";
import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isPkcs12 } from "#files/pkcs12.ts";
import { savedText } from "#files/saved-text.ts";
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
  const input = isBundle ? bytes : Buffer.from(savedText(bytes));
  if (!isBundle && !(part === "key" && input.includes("ENCRYPTED"))) return bytes;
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
      input,
      env: { ...process.env, [variable]: passphrase ?? "" },
      timeout: promptTimeoutMs,
    });
    if (status === 0) return stdout;
  }
  asTyped(given, `passphrase in $${variable}`);
  return bytes;
}

interface CertificateOptions {
  readonly sslCertificate?: string;
  readonly sslPrivateKey?: string;
}

export const certificateOption = [
  "--ssl-certificate <pem>",
  "TLS certificate with its chain: a file path, or the base64-encoded content",
] as const;
export const keyOption = [
  "--ssl-private-key <pem>",
  "private key of the certificate: a file path, or the base64-encoded content",
] as const;

/**
 * Reads the certificate and key options. Paths are read here, because the daemon may not see the caller's files. A
 * binary file is sent as base64. A value that contains a dot cannot be base64, and counts as a path.
 */
export async function pairOf({
  sslCertificate,
  sslPrivateKey,
}: CertificateOptions): Promise<{ ssl_certificate?: string; ssl_private_key?: string }> {
  // One PKCS#12 file may hold both parts. It is opened once, so that its passphrase is asked for once.
  const opened = new Map<string, Buffer>();
  const read = async (text: string, part: "certificate" | "key"): Promise<string> => {
    if (text.includes("-----BEGIN") || !/^\.{0,2}\/|^[^\n]*\.[^\n]*$/.test(text)) return text;
    const saved = await readFile(text).catch(() => {
      throw new MicrocephError("USAGE", `cannot read the file ${text}`);
    });
    const bytes = opened.get(resolve(text)) ?? unlocked(saved, part);
    if (isPkcs12(saved)) opened.set(resolve(text), bytes);
    return isUtf8(bytes) && !bytes.includes(0) ? bytes.toString("utf8") : bytes.toString("base64");
  };
  return {
    ...(sslCertificate === undefined ? {} : { ssl_certificate: await read(sslCertificate, "certificate") }),
    ...(sslPrivateKey === undefined ? {} : { ssl_private_key: await read(sslPrivateKey, "key") }),
  };
}
