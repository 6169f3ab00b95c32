import type { CertificatePair } from "#control/services/given-certificate.ts";
import { earliestRealTime } from "./expiry.ts";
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
 * list may be empty, because a name type without an entry is unconstrained (RFC 5280, section 4.2.1.10). The start of its
 * validity does not depend on a clock that may be ahead, because devices install this certificate by hand.
 */
export async function issueAuthority(
  commonName: string,
  constraints: Constraints,
  now: number,
): Promise<CertificatePair> {
  if (constraints.names.length === 0 || constraints.networks.length === 0)
    throw new RangeError("a certificate authority needs name constraints");
  const { writeAuthority } = await import("./writer.ts");
  const notBefore = new Date(Math.min(now - dayMs, earliestRealTime));
  return writeAuthority({ ...template(commonName, authorityDays, now), notBefore }, constraints);
}

/** The certificate of an authority of an earlier version, with the start of validity that `issueAuthority` uses. */
export async function reissueAuthority(authority: CertificatePair): Promise<string> {
  const { writeBackdated } = await import("./writer.ts");
  return writeBackdated(authority, new Date(earliestRealTime));
}

function template(commonName: string, days: number, now: number): Template {
  // The client's clock may be behind.
  return { commonName, notBefore: new Date(now - dayMs), notAfter: new Date(now + days * dayMs) };
}
