import {
  createHash,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from "node:crypto";
import type { CertificatePair } from "../../../control/services/given-certificate.ts";
import { type Subnet, subnetOf } from "../../../mesh/membership/cidr.ts";
import * as der from "./der.ts";

const dayMs = 86_400_000;
/** Apple's systems refuse a server's certificate that lasts more than 825 days. */
const serverDays = 820;
const authorityDays = 20 * 365;

export const selfSignedName = "MicroCeph Mesh";

const oids = {
  commonName: "2.5.4.3",
  ecdsaWithSha256: "1.2.840.10045.4.3.2",
  serverAuth: "1.3.6.1.5.5.7.3.1",
  subjectKeyId: "2.5.29.14",
  keyUsage: "2.5.29.15",
  subjectAltName: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  nameConstraints: "2.5.29.30",
  authorityKeyId: "2.5.29.35",
  extendedKeyUsage: "2.5.29.37",
} as const;

interface Template {
  /** Contains only letters, digits, spaces and hyphens, so that X509Certificate reports it unescaped. */
  readonly commonName: string;
  readonly days: number;
  readonly extensions: readonly Buffer[];
}

/** A certificate for DNS names and IP addresses. Without an issuer it is self-signed. */
export function issueServerCertificate(
  hosts: readonly string[],
  issuer: CertificatePair | null,
  now: number,
  purpose = "web page",
): CertificatePair {
  const names = hosts.map((host) => {
    const address = subnetOf(`${host}/${host.includes(":") ? 128 : 32}`);
    return address === undefined ? dnsName(host) : ipName(address.bytes);
  });
  const extensions = [extension(oids.subjectAltName, der.sequence(...names))];
  const commonName = issuer === null ? selfSignedName : `${selfSignedName} ${purpose}`;
  return issue({ commonName, days: serverDays, extensions }, issuer, now);
}

/**
 * A root certificate that can vouch only for TLS servers with these names, or with addresses in these networks. Neither
 * list may be empty, because a name type without an entry is unconstrained (RFC 5280, section 4.2.1.10).
 */
export function issueAuthority(
  commonName: string,
  { names, networks }: { readonly names: readonly string[]; readonly networks: readonly Subnet[] },
  now: number,
): CertificatePair {
  if (names.length === 0 || networks.length === 0)
    throw new RangeError("a certificate authority needs name constraints");
  const permitted = [...names.map(dnsName), ...networks.map((one) => ipName([...one.bytes, ...maskOf(one)]))];
  const subtrees = der.tagged(0xa0, ...permitted.map((name) => der.sequence(name)));
  const signsCertificatesAndLists = der.bitString(Buffer.from([0b0000_0110]), 1);
  const extensions = [
    criticalExtension(oids.basicConstraints, der.sequence(der.booleanTrue, der.integer([0]))),
    criticalExtension(oids.keyUsage, signsCertificatesAndLists),
    criticalExtension(oids.nameConstraints, der.sequence(subtrees)),
  ];
  return issue({ commonName, days: authorityDays, extensions }, null, now);
}

function issue(template: Template, issuer: CertificatePair | null, now: number): CertificatePair {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
  const parent = issuer && new X509Certificate(issuer.certificate);
  const algorithm = der.sequence(der.objectId(oids.ecdsaWithSha256));
  const extensions = [
    ...template.extensions,
    extension(oids.extendedKeyUsage, der.sequence(der.objectId(oids.serverAuth))),
    extension(oids.subjectKeyId, der.octetString(keyId(publicKey))),
    extension(oids.authorityKeyId, der.sequence(der.tagged(0x80, keyId(parent?.publicKey ?? publicKey)))),
  ];
  const version3 = der.tagged(0xa0, der.integer([2]));
  const body = der.sequence(
    version3,
    der.integer([0x40, ...randomBytes(15)]),
    algorithm,
    distinguishedName(parent?.subject.replace(/^CN=/, "") ?? template.commonName),
    // The client's clock may be behind.
    der.sequence(der.time(now - dayMs), der.time(now + template.days * dayMs)),
    distinguishedName(template.commonName),
    publicKey.export({ type: "spki", format: "der" }),
    der.tagged(0xa3, der.sequence(...extensions)),
  );
  const signature = sign("sha256", body, issuer?.key ?? privateKey);
  return {
    certificate: String(new X509Certificate(der.sequence(body, algorithm, der.bitString(signature)))),
    key: String(privateKey.export({ type: "pkcs8", format: "pem" })),
  };
}

function extension(oid: string, value: Buffer): Buffer {
  return der.sequence(der.objectId(oid), der.octetString(value));
}

function criticalExtension(oid: string, value: Buffer): Buffer {
  return der.sequence(der.objectId(oid), der.booleanTrue, der.octetString(value));
}

function distinguishedName(commonName: string): Buffer {
  return der.sequence(der.set(der.sequence(der.objectId(oids.commonName), der.utf8String(commonName))));
}

function dnsName(name: string): Buffer {
  return der.tagged(0x82, Buffer.from(name));
}

function ipName(bytes: readonly number[]): Buffer {
  return der.tagged(0x87, Buffer.from(bytes));
}

function maskOf({ bytes, prefix }: Subnet): number[] {
  return bytes.map((_, at) => (0xff00 >> Math.min(8, Math.max(0, prefix - 8 * at))) & 0xff);
}

function keyId(key: KeyObject): Buffer {
  const spki = key.export({ type: "spki", format: "der" });
  return createHash("sha256").update(spki).digest().subarray(0, 20);
}
