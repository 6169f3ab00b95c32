import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { certificatePair } from "#control/services/given-certificate.ts";
import type { SecretFields } from "#state/secret-store/collection.ts";
import { newer, unite } from "#state/secret-store/merging.ts";

const maxCertificates = 16;

const id = z.string().regex(/^[\w-]{1,64}$/);
const milliseconds = z.int().min(0);
const shortText = z.string().max(253);

const authority = certificatePair.extend({
  id,
  version: milliseconds,
  /** The name constraints of the certificate. */
  names: z.array(shortText),
  networks: z.array(shortText),
  /** Set while only the S3 gateways use the authority, because the owner has not asked for it. */
  isForGateways: z.literal(true).exactOptional(),
});
export type Authority = Shape<typeof authority>;

export const hostCertificate = certificatePair.extend({
  /** A DNS name or an IP address. */
  host: shortText,
  /** The ID of the authority; null if the certificate is self-signed. */
  issuer: id.nullable(),
  version: milliseconds,
});
export type HostCertificate = Shape<typeof hostCertificate>;

export const certificateState = z.object({
  authority: authority.nullable().default(null),
  /** The certificates that all members present at the cluster's names and its virtual IP. */
  certificates: z.array(hostCertificate).default([]),
});
export type CertificateState = Shape<typeof certificateState>;

/** The authority of the page's certificates. A browser stops trusting the open page when those certificates change. */
export function pageAuthorityOf({ authority }: CertificateState): Authority | null {
  return authority?.isForGateways ? null : authority;
}

/** The collection of the accounts stores these fields, because released members expect both in one record. */
export const certificateSecrets: SecretFields<CertificateState> = { schema: certificateState };

export function mergeCertificates(own: CertificateState, theirs: CertificateState): CertificateState {
  return {
    authority:
      own.authority && theirs.authority
        ? newer(own.authority, theirs.authority)
        : (own.authority ?? theirs.authority),
    certificates: unite([...own.certificates, ...theirs.certificates], (one) => one.host, newer)
      .sort((a, b) => a.version - b.version)
      .slice(-maxCertificates),
  };
}
