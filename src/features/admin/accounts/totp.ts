import { createHmac, timingSafeEqual } from "node:crypto";

export const totpStepMs = 30_000;
const base32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/** The six-digit code of a time step (RFC 6238), with the parameters that every authenticator app supports. */
export function totpCode(secret: string, step: number): string {
  const counter = Buffer.alloc(8);
  counter.writeBigUInt64BE(BigInt(step));
  const mac = createHmac("sha1", decodeBase32(secret)).update(counter).digest();
  const truncated = mac.readUInt32BE(mac.readUInt8(mac.length - 1) & 0xf) & 0x7fff_ffff;
  return String(truncated % 1_000_000).padStart(6, "0");
}

/** The time step of a code; null if the code is wrong. The two clocks may differ by one step. */
export function stepOfCode(secret: string, code: string, now: number): number | null {
  const digits = code.replace(/\s/g, "");
  if (!/^\d{6}$/.test(digits)) return null;
  const current = Math.floor(now / totpStepMs);
  const matches = (step: number): boolean =>
    step >= 0 && timingSafeEqual(Buffer.from(totpCode(secret, step)), Buffer.from(digits));
  return [current + 1, current, current - 1].find(matches) ?? null;
}

/** A code is accepted once. A used step that is further ahead than any valid code comes from a clock that was wrong. */
export function isReplayed(step: number, usedStep: number, now: number): boolean {
  return step <= usedStep && usedStep <= Math.floor(now / totpStepMs) + 2;
}

function decodeBase32(text: string): Buffer {
  const bits = [...text].map((letter) => base32.indexOf(letter).toString(2).padStart(5, "0")).join("");
  return Buffer.from((bits.match(/.{8}/g) ?? []).map((byte) => Number.parseInt(byte, 2)));
}
