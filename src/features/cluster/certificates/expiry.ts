import { X509Certificate } from "node:crypto";

const dayMs = 86_400_000;
/** The cluster renews its own certificates this long before they expire. */
export const renewBeforeMs = 30 * dayMs;
/** The operator is warned this long before a certificate expires. */
export const warningMs = 14 * dayMs;

/** This software did not exist earlier, so a clock that shows an earlier time has been reset. */
export const earliestRealTime = Date.UTC(2026, 0);

/**
 * How long after its start microcephd keeps a self-signed certificate that is not yet valid. A host without a real-time
 * clock boots with an old date. If that host is the only voter, its date would make a valid certificate seem wrong.
 */
export const clockSettleMs = 900_000;

/** The first and the last moment at which a certificate is valid, in epoch milliseconds. */
export interface Validity {
  readonly from: number;
  readonly to: number;
}

/** `certificate` is parsed already, or is a PEM chain that starts with the certificate. */
export function validityOf(certificate: X509Certificate | string): Validity {
  const { validFrom, validTo } =
    typeof certificate === "string" ? new X509Certificate(certificate) : certificate;
  return { from: Date.parse(validFrom), to: Date.parse(validTo) };
}

/**
 * Null until the operator should be warned. The warning for a short-lived certificate begins in the last quarter of its
 * life, so a new one never has it.
 */
export function nearExpiry(
  { from, to }: Validity,
  now: number,
): { readonly hasExpired: boolean; readonly day: string } | null {
  if (to - now > Math.min(warningMs, (to - from) / 4)) return null;
  return { hasExpired: to <= now, day: new Date(to).toISOString().slice(0, 10) };
}

/** Whether a certificate was issued by a clock that was ahead of this one. A clock that was reset proves nothing. */
export function isNotYetValid({ from }: Validity, now: number): boolean {
  return now >= earliestRealTime && from > now;
}
