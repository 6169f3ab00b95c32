// The files that people give by mistake when a command asks for a secret.

const formats = [
  ["a PuTTY key", /^PuTTY-User-Key-File-\d/],
  ["a private key", /^-{4,5} ?BEGIN [A-Z\d ]*PRIVATE KEY/],
  ["a public key", /^-{4,5} ?BEGIN [A-Z\d ]*PUBLIC KEY|^(?:ssh|ecdsa|sk)-\S+ AAAA/],
  ["a certificate", /^-----BEGIN CERTIFICATE/],
  ["an RTF document", /^\{\\rtf1/],
  ["a credentials file", /^(?:#.*[\r\n]\s*)*(?:username|password|domain)[ \t]*=/i],
  ["a file of S3 settings", /^(?:\[.*\]\s[\s\S]*|export )?(?:aws_)?access_key_id *=|^.*Access key ID,/i],
] as const;

export type SecretFormat = (typeof formats)[number][0];

/** Recognises a file by its beginning. Returns undefined for a text that may be a password or a passphrase. */
export function secretFormatOf(text: string): SecretFormat | undefined {
  const beginning = text.trimStart().slice(0, 4096);
  return formats.find(([, pattern]) => pattern.test(beginning))?.[0];
}
