import { isUtf8 } from "node:buffer";
import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { MicrocephError } from "../errors/microceph-error.ts";
import { isPkcs12 } from "../files/pkcs12.ts";
import { unlocked } from "./unlock.ts";

export interface CertificateOptions {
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
