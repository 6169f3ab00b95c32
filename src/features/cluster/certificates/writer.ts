// This polyfill must be loaded before @peculiar/x509.
import "reflect-metadata";
import { createPrivateKey, hash, KeyObject, subtle } from "node:crypto";
import { AsnConvert } from "@peculiar/asn1-schema";
import {
  GeneralName,
  GeneralSubtree,
  GeneralSubtrees,
  id_ce_nameConstraints,
  NameConstraints,
} from "@peculiar/asn1-x509";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from "@peculiar/x509";
import type { CertificatePair } from "#control/services/given-certificate.ts";
import { canonicalAddress, isIpAddress } from "#ids/address.ts";

// Only `issue.ts` may load this file, and only on demand: the library is needed about once in two years.

const ecdsa = { name: "ECDSA", namedCurve: "P-256" } as const;

export interface Template {
  /** Contains only letters, digits, spaces and hyphens, so that X509Certificate reports it unescaped. */
  readonly commonName: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
}

export interface Constraints {
  readonly names: readonly string[];
  /** In CIDR notation, without host bits. */
  readonly networks: readonly string[];
}

export function writeServerCertificate(
  template: Template,
  hosts: readonly string[],
  issuer: CertificatePair | null,
): Promise<CertificatePair> {
  const names = hosts.map((host) =>
    isIpAddress(host)
      ? ({ type: "ip", value: canonicalAddress(host) } as const)
      : ({ type: "dns", value: host } as const),
  );
  return write(template, [new SubjectAlternativeNameExtension(names)], issuer);
}

export function writeAuthority(
  template: Template,
  { names, networks }: Constraints,
): Promise<CertificatePair> {
  const permitted = [
    ...names.map((dNSName) => ({ dNSName })),
    ...networks.map((iPAddress) => ({ iPAddress })),
  ];
  const permittedSubtrees = new GeneralSubtrees(
    permitted.map((name) => new GeneralSubtree({ base: new GeneralName(name) })),
  );
  const extensions = [
    new BasicConstraintsExtension(true, 0, true),
    new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
    new Extension(
      id_ce_nameConstraints,
      true,
      AsnConvert.serialize(new NameConstraints({ permittedSubtrees })),
    ),
  ];
  return write(template, extensions, null);
}

/** The signer derives the authority's key identifier with `keyId`, in 0.4.0 too, so that function must not change. */
async function write(
  { commonName, notBefore, notAfter }: Template,
  extensions: readonly Extension[],
  issuer: CertificatePair | null,
): Promise<CertificatePair> {
  const { publicKey, privateKey } = await subtle.generateKey(ecdsa, true, ["sign", "verify"]);
  const spki = await subtle.exportKey("spki", publicKey);
  const subject = new Name([{ CN: [{ utf8String: commonName }] }]);
  const parent = issuer && new X509Certificate(issuer.certificate);
  const certificate = await X509CertificateGenerator.create({
    subject,
    issuer: parent?.subjectName ?? subject,
    notBefore,
    notAfter,
    publicKey: spki,
    signingKey:
      issuer === null ? privateKey : createPrivateKey(issuer.key).toCryptoKey(ecdsa, false, ["sign"]),
    extensions: [
      ...extensions,
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth]),
      new SubjectKeyIdentifierExtension(keyId(spki)),
      new AuthorityKeyIdentifierExtension(keyId(parent?.publicKey.rawData ?? spki)),
    ],
  });
  return {
    certificate: pemOf(certificate),
    key: String(KeyObject.from(privateKey).export({ type: "pkcs8", format: "pem" })),
  };
}

/** The same self-signed certificate, with the same key, but valid from an earlier time. */
export async function writeBackdated(
  { certificate, key }: CertificatePair,
  notBefore: Date,
): Promise<string> {
  const { subjectName, notAfter, publicKey, extensions } = new X509Certificate(certificate);
  return pemOf(
    await X509CertificateGenerator.create({
      subject: subjectName,
      issuer: subjectName,
      notBefore,
      notAfter,
      publicKey: publicKey.rawData,
      signingKey: createPrivateKey(key).toCryptoKey(ecdsa, false, ["sign"]),
      extensions,
    }),
  );
}

/** The final line break lets another certificate follow in a chain. */
function pemOf(certificate: X509Certificate): string {
  return `${certificate.toString("pem").trimEnd()}\n`;
}

function keyId(spki: ArrayBuffer): string {
  return hash("sha256", Buffer.from(spki)).slice(0, 40);
}
