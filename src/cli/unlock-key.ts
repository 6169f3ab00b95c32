import type { KeyObject } from "node:crypto";
import { readFile } from "node:fs/promises";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isPkcs12 } from "#files/pkcs12.ts";
import { isMisread, misreadRule, typedAndNormalised, windowsBytes } from "#ids/misread-text.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { CliIo } from "./io.ts";
import { firstLine, passphraseVariable as variable } from "./secret-input.ts";

declare module "node:crypto" {
  /** Node.js has had this function since 26.10, but `@types/node` lacks it. */
  function parsePKCS12(
    bundle: Uint8Array,
    options: { passphrase: Uint8Array },
  ): {
    privateKey: KeyObject | null;
    certificate: X509Certificate | null;
    additionalCertificates: X509Certificate[];
  };
}

/**
 * Converts a PKCS#12 file or an encrypted PEM key to unencrypted PEM. The passphrase comes from the environment, or
 * else from the terminal. Throws USAGE.
 */
export async function unlocked(io: CliIo, path: string, bytes: Buffer): Promise<string> {
  const whole = io.env[variable] ?? "";
  // The script that sets the variable may have encrypted the key with all of it.
  const forms = [...new Set([firstLine(whole), whole])].flatMap(encodingsOf);
  if (isMisread(whole)) forms.unshift(await rawVariable());
  let pem = openWithAny(path, bytes, forms);
  let given = whole;
  if (pem === undefined && io.isInteractive) {
    given = (await io.ask(`Enter the passphrase of ${shellWord(path)}: `, { secret: true })) ?? "";
    pem = openWithAny(path, bytes, encodingsOf(given));
  }
  if (pem !== undefined) return pem;
  if (given === "") {
    throw new MicrocephError("USAGE", `${path} is protected by a passphrase`, {
      hint: `Type the passphrase in a terminal, or set $${variable}.`,
    });
  }
  throw new MicrocephError("USAGE", `the passphrase does not open ${path}`, {
    hint: isMisread(given)
      ? `The passphrase ${misreadRule}. Enter it as UTF-8, and try again.`
      : "Check the passphrase, and try again.",
  });
}

/** OpenSSL encrypts with the bytes that it gets, which depend on the system on which the file was made. */
function encodingsOf(typed: string): Buffer[] {
  return [...typedAndNormalised(typed), windowsBytes(typed)].map((form) => Buffer.from(form));
}

/** `process.env` has lost the bytes that are not UTF-8. */
async function rawVariable(): Promise<Buffer> {
  const entries = (await readFile("/proc/self/environ", "latin1")).split("\0");
  const entry = entries.find((one) => one.startsWith(`${variable}=`)) ?? "";
  return Buffer.from(entry.slice(variable.length + 1), "latin1");
}

/** Undefined if none of the passphrases opens the file. Throws USAGE if no passphrase can open it. */
function openWithAny(path: string, bytes: Buffer, passphrases: readonly Buffer[]): string | undefined {
  for (const passphrase of passphrases) {
    try {
      return open(bytes, passphrase);
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException;
      if (code === undefined) throw cause;
      if (code === "ERR_CRYPTO_OPERATION_FAILED")
        throw new MicrocephError("USAGE", `${path} is a damaged or incomplete PKCS#12 file`, { cause });
      if (code === "ERR_CRYPTO_UNSUPPORTED_OPERATION" || code === "ERR_OSSL_EVP_UNSUPPORTED") {
        const command = isPkcs12(bytes) ? "pkcs12 -legacy -nodes" : "pkey -provider legacy -provider default";
        throw new MicrocephError(
          "USAGE",
          `${path} is encrypted with an obsolete cipher, such as RC2 or DES`,
          {
            cause,
            hint: `Convert the file, and use new.pem in its place: openssl ${command} -in ${shellWord(path)} -out new.pem`,
          },
        );
      }
    }
  }
  return undefined;
}

function open(bytes: Buffer, passphrase: Buffer): string {
  const { createPrivateKey, parsePKCS12 } = process.getBuiltinModule("node:crypto");
  const pemOf = (key: KeyObject | null) => key?.export({ type: "pkcs8", format: "pem" }) ?? "";
  if (!isPkcs12(bytes)) return String(pemOf(createPrivateKey({ key: bytes, passphrase })));
  const { privateKey, certificate, additionalCertificates } = parsePKCS12(bytes, { passphrase });
  return [certificate ?? "", ...additionalCertificates, pemOf(privateKey)].join("");
}
