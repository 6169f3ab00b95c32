import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { z } from "zod";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type PemBlock, pemBlocks, pemText } from "./pem.ts";

/** A certificate chain and its private key, both as PEM. */
export const certificatePair = z.object({
  certificate: z.string().min(1).max(65_536),
  key: z.string().min(1).max(65_536),
});
export type CertificatePair = z.infer<typeof certificatePair>;

/** The certificate and key of a request, not yet parsed; null if it has neither. Throws USAGE if it has only one. */
export function givenPair(request: {
  readonly ssl_certificate?: string | undefined;
  readonly ssl_private_key?: string | undefined;
}): CertificatePair | null {
  const { ssl_certificate: certificate, ssl_private_key: key } = request;
  if ((certificate === undefined) !== (key === undefined)) {
    throw new MicrocephError("USAGE", "a certificate and its private key must be given together");
  }
  return certificate === undefined || key === undefined ? null : { certificate, key };
}

/**
 * The maximum length of a certificate chain or a private key, in characters. The task that deploys a gateway cannot
 * carry longer values (see `certificatePair`).
 */
const maxPemLength = 65_536;
/** A file with more certificates than this is a bundle of certificate authorities, and is rejected. */
const maxCertificates = 1000;

/**
 * Validates a certificate and its private key, and normalises them for the gateways: the chain is ordered from the leaf
 * to the root, and each block is formatted as `openssl` writes it. The input is PEM or DER, or
 * its base64 as in MicroCeph. Throws USAGE if the input cannot be read, has expired, does not match, or would keep a
 * gateway from starting.
 */
export function parseCertificate(
  given: { readonly certificate: string; readonly key: string },
  now: number,
): CertificatePair {
  const key = keyIn(given.key);
  const certificates = certificatesIn(given.certificate);
  const matching = certificates.filter((one) => one.checkPrivateKey(key.object));
  // The file may contain both a renewed certificate and its predecessor with the same key.
  const leaf = matching.find(({ validTo }) => Date.parse(validTo) > now) ?? matching[0];
  if (leaf === undefined) throw usage("the private key does not match the certificate");
  if (Date.parse(leaf.validTo) <= now) throw usage(`the certificate expired on ${leaf.validTo}`);
  const chain = chainOf(leaf, certificates);
  for (const one of chain) {
    assertUsable(one);
    assertStrongHash(one);
  }
  assertKindOfKey(leaf);
  const pair = { certificate: chain.map(String).join(""), key: key.text };
  if (pair.certificate.length > maxPemLength) throw usage("the certificate chain is longer than 64 KiB");
  assertUsable(leaf, pair);
  return pair;
}

/**
 * The leaf certificate, followed by its issuers among the other certificates. Each issuer follows the certificate that
 * it signed.
 */
function chainOf(leaf: X509Certificate, others: readonly X509Certificate[]): X509Certificate[] {
  const chain = [leaf];
  const remaining = new Map(others.map((one) => [one.fingerprint256, one]));
  remaining.delete(leaf.fingerprint256);
  // The loop also visits the certificates that it appends.
  for (const signed of chain) {
    for (const [fingerprint, one] of remaining) {
      if (!signed.checkIssued(one) || !signed.verify(one.publicKey)) continue;
      chain.push(one);
      remaining.delete(fingerprint);
    }
  }
  return chain;
}

/** The gateways' TLS library refuses to start if it considers any certificate of the chain too weak. */
function assertUsable(certificate: X509Certificate, pair?: CertificatePair): void {
  try {
    const options =
      pair === undefined ? { cert: String(certificate) } : { cert: pair.certificate, key: pair.key };
    createSecureContext(options);
  } catch (error) {
    const bits = certificate.publicKey.asymmetricKeyDetails?.modulusLength;
    const code = error instanceof Error && "code" in error ? String(error.code) : "";
    const cause = code.endsWith("KEY_TOO_SMALL")
      ? `its key${bits === undefined ? "" : ` of ${bits} bits`} is too weak; use a certificate with a key of 2048 bits or more`
      : messageOf(error);
    throw usage(`gateways cannot use the certificate of ${nameOf(certificate)}: ${cause}`, error);
  }
}

/**
 * Debian's OpenSSL 3.0 rejects MD5 and SHA-1 ("ca md too weak"), and so do clients. A root's own signature is never
 * checked.
 */
function assertStrongHash(certificate: X509Certificate): void {
  const hash = /md5|sha1/i.exec(certificate.signatureAlgorithm ?? "")?.[0];
  if (hash === undefined || certificate.subject === certificate.issuer) return;
  throw usage(
    `the certificate of ${nameOf(certificate)} is signed with ${hash.toUpperCase()}, which is too weak: have the certificate signed with SHA-256, or leave it out of the chain`,
  );
}

/** With a DSA key or another curve, a gateway starts but fails every handshake (RFC 8446, section 4.2.3; RFC 8734). */
function assertKindOfKey({ publicKey }: X509Certificate): void {
  const curve = publicKey.asymmetricKeyDetails?.namedCurve;
  const isKnown =
    curve === undefined || /^(?:prime256v1|secp(?:384|521)r1|brainpoolP(?:256|384|512)r1)$/.test(curve);
  if (isKnown && publicKey.asymmetricKeyType !== "dsa") return;
  throw usage(
    `TLS clients do not accept a ${curve ?? "DSA"} key: use a certificate with an RSA or P-256 key`,
  );
}

function certificatesIn(given: string): X509Certificate[] {
  const what = "certificate";
  const found = pemBlocks(given, what);
  if (!Array.isArray(found)) return [read(() => new X509Certificate(found), what)];
  const blocks = found.filter(({ label }) => /^(?:X509 |TRUSTED )?CERTIFICATE$/.test(label));
  if (blocks.length === 0) throw usage(`the ${what} cannot be read: ${contentsOf(found)}`);
  if (blocks.length > maxCertificates)
    throw usage(`the file contains too many certificates (${blocks.length})`);
  return blocks.map((block, n) =>
    read(
      () => new X509Certificate(pemText({ ...block, label: block.label.replace("X509 ", "") })),
      blocks.length === 1 ? what : `${what} number ${n + 1} of the file`,
    ),
  );
}

function keyIn(given: string): { readonly text: string; readonly object: KeyObject } {
  const what = "private key";
  const found = pemBlocks(given, what);
  if (!Array.isArray(found)) {
    const object = derKey(found);
    return { text: String(object.export({ format: "pem", type: "pkcs8" })), object };
  }
  const block = found.find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (block === undefined) throw usage(`the ${what} cannot be read: ${contentsOf(found)}`);
  if (block.label.startsWith("ENCRYPTED") || /ENCRYPTED/.test(block.headers)) throw locked();
  if (block.label.startsWith("OPENSSH"))
    throw usage(`the ${what} cannot be read: it is an SSH key, not a TLS key`);
  const text = pemText(block);
  return { text, object: read(() => createPrivateKey(text), what) };
}

function derKey(der: Buffer): KeyObject {
  for (const type of ["pkcs8", "pkcs1", "sec1"] as const) {
    try {
      return createPrivateKey({ key: der, format: "der", type });
    } catch (error) {
      if (error instanceof Error && "code" in error && error.code === "ERR_MISSING_PASSPHRASE")
        throw locked();
    }
  }
  throw usage("the private key cannot be read");
}

const locked = (): MicrocephError =>
  usage(
    "the private key is protected by a passphrase, which a gateway cannot prompt for: " +
      "remove the passphrase (`openssl pkey -provider legacy -provider default -in KEY -out new.key`) and use the new file",
  );

/** Describes what a file contains instead of the expected certificate or key. */
function contentsOf(blocks: readonly PemBlock[]): string {
  const labels = new Set(blocks.map(({ label }) => label));
  if (labels.has("PKCS7")) {
    return `it is in PKCS#7 format; convert it to PEM (\`openssl pkcs7 -print_certs -in FILE -out new.crt\`) and use the new file`;
  }
  if (labels.has("CERTIFICATE REQUEST") || labels.has("NEW CERTIFICATE REQUEST")) {
    return "the file is a certificate signing request; use the certificate that your certificate authority issued for it";
  }
  return `the file contains only: ${[...labels].join(", ").slice(0, 100)}`;
}

function nameOf({ subject, fingerprint256 }: X509Certificate): string {
  return subject?.split("\n").at(-1)?.slice(0, 100) ?? fingerprint256;
}

function read<T>(parse: () => T, what: string): T {
  try {
    return parse();
  } catch (error) {
    throw usage(`the ${what} cannot be read`, error);
  }
}

function usage(text: string, cause?: unknown): MicrocephError {
  return new MicrocephError("USAGE", text, cause === undefined ? {} : { cause });
}
