import type { CertificatePair } from "../../../control/services/given-certificate.ts";
import type { Constraints, Template } from "./writer.ts";

const dayMs = 86_400_000;
/** Apple's systems refuse a server's certificate that lasts more than 825 days. */
const serverDays = 820;
const authorityDays = 20 * 365;

export const selfSignedName = "MicroCeph Mesh";

/** A certificate for DNS names and IP addresses. Without an issuer it is self-signed. */
export async function issueServerCertificate(
  hosts: readonly string[],
  issuer: CertificatePair | null,
  now: number,
  purpose = "web page",
): Promise<CertificatePair> {
  const commonName = issuer === null ? selfSignedName : `${selfSignedName} ${purpose}`;
  const { writeServerCertificate } = await import("./writer.ts");
  return writeServerCertificate(template(commonName, serverDays, now), hosts, issuer);
}

/**
 * A root certificate that can vouch only for TLS servers with these names, or with addresses in these networks. Neither
 * list may be empty, because a name type without an entry is unconstrained (RFC 5280, section 4.2.1.10).
 */
export async function issueAuthority(
  commonName: string,
  constraints: Constraints,
  now: number,
): Promise<CertificatePair> {
  if (constraints.names.length === 0 || constraints.networks.length === 0)
    throw new RangeError("a certificate authority needs name constraints");
  const { writeAuthority } = await import("./writer.ts");
  return writeAuthority(template(commonName, authorityDays, now), constraints);
}

function template(commonName: string, days: number, now: number): Template {
  // The client's clock may be behind.
  return { commonName, notBefore: new Date(now - dayMs), notAfter: new Date(now + days * dayMs) };
}
