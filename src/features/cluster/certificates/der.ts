// The few DER encodings (ITU-T X.690) that a certificate needs. Nothing here parses input.

export function tagged(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const size = bigEndian(content.length, 256);
  const length = content.length < 128 ? [content.length] : [0x80 | size.length, ...size];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

export const sequence = (...parts: readonly Uint8Array[]): Buffer => tagged(0x30, ...parts);
export const set = (part: Uint8Array): Buffer => tagged(0x31, part);
export const octetString = (bytes: Uint8Array): Buffer => tagged(0x04, bytes);
export const utf8String = (text: string): Buffer => tagged(0x0c, Buffer.from(text));
export const booleanTrue: Buffer = tagged(0x01, Buffer.from([0xff]));

/** `bytes` is the shortest two's complement form of the number. */
export const integer = (bytes: readonly number[]): Buffer => tagged(0x02, Buffer.from(bytes));

export function bitString(bytes: Uint8Array, unusedBits = 0): Buffer {
  return tagged(0x03, Buffer.from([unusedBits]), bytes);
}

export function objectId(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split(".").map(Number);
  const arcs = [40 * first + second, ...rest].flatMap((arc) =>
    bigEndian(arc, 128).map((digit, at, digits) => (at < digits.length - 1 ? digit | 0x80 : digit)),
  );
  return tagged(0x06, Buffer.from(arcs));
}

/** UTCTime until 2049, and GeneralizedTime afterwards (RFC 5280, section 4.1.2.5). */
export function time(ms: number): Buffer {
  const date = new Date(ms);
  const digits = `${date.toISOString().replace(/\D/g, "").slice(0, 14)}Z`;
  return date.getUTCFullYear() < 2050
    ? tagged(0x17, Buffer.from(digits.slice(2)))
    : tagged(0x18, Buffer.from(digits));
}

function bigEndian(value: number, base: number): number[] {
  return value < base ? [value] : [...bigEndian(Math.floor(value / base), base), value % base];
}
