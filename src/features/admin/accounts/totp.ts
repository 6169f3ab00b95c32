import { Secret, TOTP } from "otpauth";

const totpStepMs = 30_000;

/**
 * The time step of a code (RFC 6238); null if the code is wrong. The two clocks may differ by one step. The library's
 * defaults are the parameters that every authenticator app supports: SHA-1, six digits and 30 seconds.
 */
export function stepOfCode(secret: string, code: string, now: number): number | null {
  const token = code.replace(/\s/g, "");
  const delta = TOTP.validate({ token, secret: Secret.fromBase32(secret), timestamp: now, window: 1 });
  return delta === null ? null : Math.floor(now / totpStepMs) + delta;
}

/** A code is accepted once. A used step that is further ahead than any valid code comes from a clock that was wrong. */
export function isReplayed(step: number, usedStep: number, now: number): boolean {
  return step <= usedStep && usedStep <= Math.floor(now / totpStepMs) + 2;
}
