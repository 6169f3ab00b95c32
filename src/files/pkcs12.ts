/** After the sequence and its length stands version 3 (RFC 7292). */
export function isPkcs12(der: Buffer): boolean {
  return /^30(?:8[0-4][0-9a-f]*?|[0-7][0-9a-f])020103(?:30|a0)/.test(der.toString("hex", 0, 24));
}
