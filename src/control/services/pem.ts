import { Buffer } from "node:buffer";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isPkcs12 } from "#files/pkcs12.ts";
import { savedText } from "#files/saved-text.ts";

export interface PemBlock {
  readonly label: string;
  /** The header lines before the body, such as `Proc-Type: 4,ENCRYPTED`. */
  readonly headers: string;
  /** Base64 without white space. */
  readonly body: string;
}

/**
 * The blocks of a PEM text, even if it was joined into one line; or the bytes if the input
 * is DER. Input that is not PEM is read as the base64 of a file. Throws USAGE if it is neither PEM nor DER, if it is
 * a container, or if a block is truncated.
 */
export function pemBlocks(given: string, what: string): PemBlock[] | Buffer {
  const begins = (text: string): boolean => text.includes("-----BEGIN");
  const bytes = begins(given) ? null : Buffer.from(given, "base64");
  const text = bytes === null ? given : savedText(bytes);
  if (begins(text)) return blocksOf(text, what);
  // DER begins with the tag of a SEQUENCE.
  if (bytes?.[0] === 0x30 && bytes.length > 16) {
    const kind = describeDerContainer(bytes);
    if (kind === undefined) return bytes;
    throw new MicrocephError("USAGE", `the ${what} cannot be read: ${kind}`);
  }
  if (given.trim() === "" || (bytes?.length && text.trim() === ""))
    throw new MicrocephError("USAGE", `the ${what} is empty`);
  throw new MicrocephError("USAGE", `the ${what} is neither PEM nor DER`, {
    hint: "Name an existing file, or give its content in base64. A PEM file has a line that begins with -----BEGIN, and is saved as UTF-8, or as UTF-16 with a byte-order mark.",
  });
}

/** The blocks of a text, which may have none. Throws USAGE if a block is truncated. */
export function blocksOf(text: string, what: string): PemBlock[] {
  const lines = text.replace(/\\r|\\n/g, "\n").replaceAll("\\/", "/");
  return [...lines.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----([\s\S]*?)(?=-----BEGIN |$)/g)].map(
    ([, label = "", rest = ""], n) => {
      const end = rest.indexOf(`-----END ${label}-----`);
      if (end < 0) {
        throw new MicrocephError(
          "USAGE",
          `the ${what} is truncated: block ${n + 1} of the file (${label.slice(0, 40)}) has no END line`,
        );
      }
      const content = rest.slice(0, end);
      const headers = /^\s*(?:[A-Za-z0-9-]+:[^\n]*\n)+/.exec(content)?.[0] ?? "";
      return { label, headers, body: content.slice(headers.length).replace(/\s+/g, "") };
    },
  );
}

/** Formats a block as `openssl` does. */
export function pemText({ label, body }: PemBlock): string {
  const lines = body.match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
}

/**
 * Names the format of a binary container of certificates or keys, and says how to convert it; undefined if it is not
 * recognised.
 */
function describeDerContainer(der: Buffer): string | undefined {
  if (isPkcs12(der)) {
    return `it is in PKCS#12 format; convert it to PEM (\`openssl pkcs12 -legacy -in FILE -nodes -out new.pem\`) and use the new file as both certificate and key`;
  }
  // The object identifier of signed data (RFC 2315).
  if (der.toString("hex", 0, 24).includes("06092a864886f70d010702")) {
    return `it is in PKCS#7 format; convert it to PEM (\`openssl pkcs7 -inform der -print_certs -in FILE -out new.crt\`) and use the new file`;
  }
  return undefined;
}
