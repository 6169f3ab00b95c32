import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isPkcs12 } from "#files/pkcs12.ts";
import type { CliIo } from "./io.ts";
import { decode } from "./secret-input.ts";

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
 * Reads the certificate and key options. Files are read here, because the daemon may not see the caller's files, and are
 * sent as base64. A value that contains a dot cannot be base64, so it must name a file. Throws USAGE.
 */
export async function pairOf(
  io: CliIo,
  { sslCertificate, sslPrivateKey }: CertificateOptions,
): Promise<{ ssl_certificate?: string; ssl_private_key?: string }> {
  // One PKCS#12 file may hold both parts. It is opened once, so that its passphrase is asked for once.
  const opened = new Map<string, Promise<string>>();
  const read = async (value: string, part: "certificate" | "key"): Promise<string> => {
    if (value.includes("-----BEGIN")) return value;
    // Any error: the value is then base64, or is reported below as a file that cannot be read.
    const bytes = await readFile(value).catch(() => null);
    if (bytes === null) {
      if (!/^\/|^[^\n]*\.[^\n]*$/.test(value)) return value;
      throw new MicrocephError("USAGE", `cannot read the file ${value}`);
    }
    const text = await decode(bytes);
    if (text.trim() === "") throw new MicrocephError("USAGE", `the ${part} file ${value} is empty`);
    if (!isPkcs12(bytes) && !(part === "key" && text.includes("ENCRYPTED"))) return bytes.toString("base64");
    const { unlocked } = await import("./unlock-key.ts");
    const locked = isPkcs12(bytes) ? bytes : Buffer.from(text.replace(/\r\n?/g, "\n"));
    return btoa(await opened.getOrInsertComputed(resolve(value), () => unlocked(io, value, locked)));
  };
  return {
    ...(sslCertificate === undefined ? {} : { ssl_certificate: await read(sslCertificate, "certificate") }),
    ...(sslPrivateKey === undefined ? {} : { ssl_private_key: await read(sslPrivateKey, "key") }),
  };
}
