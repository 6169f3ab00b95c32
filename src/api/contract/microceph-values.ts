// Rules of MicroCeph that both its commands and its API follow.
import { MicrocephError } from "#errors/microceph-error.ts";

/** MicroCeph's names of Ceph's key types. Null leaves the choice to the installed Ceph. */
const cipherNames: ReadonlyMap<string, "aes" | "aes256k" | null> = new Map([
  ...["", "default", "auto"].map((name) => [name, null] as const),
  ...["aes", "aes128", "aes-128"].map((name) => [name, "aes"] as const),
  ...["aes256k", "aes-256k", "aes256", "aes-256", "aes256krb5"].map((name) => [name, "aes256k"] as const),
]);

/** The key type that a bootstrap requests; null if it requests none. Throws USAGE. */
export function requestedCipher(name = ""): "aes" | "aes256k" | null {
  const kind = cipherNames.get(name.trim().toLowerCase());
  if (kind !== undefined) return kind;
  throw new MicrocephError(
    "USAGE",
    `unsupported default cipher "${name.slice(0, 40)}": use aes256k, or aes for clients with Linux before 7.0`,
  );
}

/** The client options that apply on a host: its own values, and the values for all hosts that it does not override. */
export function optionsOnHost<Row extends { readonly key?: unknown; readonly host?: unknown }>(
  rows: readonly Row[],
  host: string,
): Row[] {
  const ownKeys = rows.filter((row) => row.host === host).map(({ key }) => key);
  return rows.filter((row) => row.host === host || (row.host === "*" && !ownKeys.includes(row.key)));
}
