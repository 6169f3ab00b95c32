import { X509Certificate } from "node:crypto";
import { type CertificatePair, certificatePair } from "#control/services/given-certificate.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say, thisNode } from "#health/text.ts";
import type { Json } from "#ids/json.ts";
import { isNotYetValid, nearExpiry, validityOf, warningMs } from "./expiry.ts";
import { issueServerCertificate, selfSignedName } from "./issue.ts";

const expires = defineCondition<{ day: string; hasExpired: boolean }>({
  code: "PAGE_CERTIFICATE_EXPIRES",
  severity: "warning",
  isLocal: true,
  problem: ({ day, hasExpired }) =>
    say`the certificate that you installed for the web page of ${thisNode} ${hasExpired ? "expired" : "expires"} on ${day}`,
  advice: say`to renew it, ${run("setPageCertificate")}`,
});

export interface CertificateStore {
  get(key: string): unknown;
  put(key: string, value: Json): void;
}

const storeKey = "ui/certificate";
/**
 * Holds a self-signed certificate while the operator's has expired, or while the node's own is not yet valid. Both may
 * be due to a wrong clock.
 */
const substituteKey = "ui/substitute-certificate";

export function keepCertificate(store: CertificateStore, { certificate, key }: CertificatePair): void {
  store.put(storeKey, { certificate, key });
}

export interface HostNames {
  /** The names that a new certificate covers. */
  readonly all: readonly string[];
  /** A self-signed certificate is replaced if it lacks one of these. */
  readonly required: readonly string[];
}

/**
 * This node's certificate; a self-signed one where it has none that is still valid. A certificate that the operator
 * has installed is never overwritten.
 */
export async function certificateOf(
  store: CertificateStore,
  addresses: () => readonly string[],
  now: number,
  hostNames: HostNames = { all: [], required: [] },
): Promise<CertificatePair> {
  const stored = certificatePair.safeParse(store.get(storeKey)).data;
  if (stored !== undefined && isUsable(stored, hostNames.required, now)) return stored;
  const isKept =
    stored !== undefined && (isInstalled(stored) || isNotYetValid(validityOf(stored.certificate), now));
  const key = isKept ? substituteKey : storeKey;
  const substitute = certificatePair.safeParse(store.get(key)).data;
  if (substitute !== undefined && isUsable(substitute, hostNames.required, now)) return substitute;
  const hosts = new Set(["localhost", ...hostNames.all, ...hostNames.required, ...addresses()]);
  const created = await issueServerCertificate([...hosts], null, now);
  // The operator may have installed a certificate while this one was being issued.
  if (certificatePair.safeParse(store.get(storeKey)).data?.certificate !== stored?.certificate)
    return certificateOf(store, addresses, now, hostNames);
  store.put(key, created);
  return created;
}

/** A warning shortly before and after the operator's certificate expires; null at other times. */
export function expiryWarning(store: CertificateStore, now: number): Condition | null {
  const stored = certificatePair.safeParse(store.get(storeKey)).data;
  if (stored === undefined || !isInstalled(stored)) return null;
  const validity = validityOf(stored.certificate);
  const expiry = nearExpiry(validity, now);
  if (expiry === null || now > validity.to + warningMs) return null;
  return expires.raise(expiry);
}

/** True if the certificate comes from the operator, and not from `certificateOf`. */
export function isInstalled({ certificate }: CertificatePair): boolean {
  const { subject, issuer } = new X509Certificate(certificate);
  return subject !== `CN=${selfSignedName}` || issuer !== subject;
}

function isUsable(pair: CertificatePair, names: readonly string[], now: number): boolean {
  const certificate = new X509Certificate(pair.certificate);
  const validity = validityOf(certificate);
  if (validity.to <= now) return false;
  if (isInstalled(pair)) return true;
  return !isNotYetValid(validity, now) && names.every((name) => certificate.checkHost(name));
}
