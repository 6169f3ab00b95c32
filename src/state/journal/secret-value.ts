import { hash } from "node:crypto";
import { canonicalJson } from "#ids/canonical-json.ts";
import { isObject, type Json } from "#ids/json.ts";

export interface StoredSecret {
  readonly value: Json;
  /**
   * Whether the stored secret has a checksum. It has none if the secret is not a JSON object, or if an earlier version
   * of the daemon wrote it.
   */
  readonly hasChecksum: boolean;
}

/**
 * Serialises a secret with a checksum, because etcd does not checksum its values. The checksum is stored as an extra
 * field, which earlier versions of the daemon ignore.
 */
export function encodeSecret(value: Json): string {
  return JSON.stringify(isObject(value) ? { ...value, checksum: checksumOf(value) } : value);
}

/** Returns undefined if the text is not JSON or does not match its checksum. */
export function decodeSecret(text: string): StoredSecret | undefined {
  try {
    const parsed = JSON.parse(text) as Json;
    if (!isObject(parsed) || !("checksum" in parsed)) return { value: parsed, hasChecksum: false };
    const { checksum, ...value } = parsed;
    return checksum === checksumOf(value) ? { value, hasChecksum: true } : undefined;
  } catch {
    // Do not pass on the parser's error, because its message would quote the secret.
    return undefined;
  }
}

/**
 * Yields every ASCII text that differs from `text` in one bit, as candidates for repairing a damaged secret. A secret
 * is short, so there are only a few thousand candidates.
 */
export function* oneBitAway(text: string): Generator<string> {
  const singleBits = [1, 2, 4, 8, 16, 32, 64];
  for (let index = 0; index < text.length; index += 1) {
    const code = text.charCodeAt(index);
    // Secrets are stored as ASCII. A non-ASCII character therefore means that the top bit of this byte has flipped.
    // UTF-8 decoding has replaced the invalid byte with a placeholder, so its other bits are unknown. Try every ASCII
    // character.
    const codes = code < 128 ? singleBits.map((bit) => code ^ bit) : Array(128).keys();
    for (const other of codes)
      yield text.slice(0, index) + String.fromCharCode(other) + text.slice(index + 1);
  }
}

function checksumOf(value: Json): string {
  return hash("sha256", canonicalJson(value)).slice(0, 32);
}
