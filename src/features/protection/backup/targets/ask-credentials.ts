import type { CommandBuilder } from "#cli/command.ts";
import { asTyped, longestPassphrase, readKey, readPassphrase, readSecret } from "#cli/secret-input.ts";
import type { Session } from "#cli/session.ts";
import { isMisread } from "#ids/misread-text.ts";
import type { Credentials } from "../contract.ts";
import { composed, tryForms } from "./passphrase-forms.ts";

export interface CredentialOptions {
  readonly passphraseFile?: string;
  readonly accessKey?: string;
  readonly secretKeyFile?: string;
  readonly region?: string;
  readonly sshKeyFile?: string;
}

export function withCredentialOptions<Args extends unknown[], Options>(
  builder: CommandBuilder<Args, Options>,
) {
  return withKeyOptions(
    builder.option(
      "--passphrase-file <file>",
      "file with the repository's passphrase (default: $MICROCEPH_PASSPHRASE, or ask)",
    ),
  );
}

export function withKeyOptions<Args extends unknown[], Options>(builder: CommandBuilder<Args, Options>) {
  return builder
    .option("--access-key <id>", "S3: access key ID")
    .option("--secret-key-file <file>", "S3: file with the secret key (default: ask)")
    .option("--region <name>", "S3: region, if the service needs one")
    .option(
      "--ssh-key-file <file>",
      "SFTP: private key that has no passphrase; the cluster stores a copy (default: a key that the cluster creates)",
    );
}

function publicKeyText({ public_key: key }: { readonly public_key: string }): string {
  return `The cluster signs in to the server with its own SSH key. On the server, the user's file ~/.ssh/authorized_keys must contain this line:\n\n${key}\n\n`;
}

/** Reads the owner's SSH key, or else shows the cluster's key if `url` needs one. */
export async function readSshKey(
  { io, client, tell }: Session,
  url: string,
  { sshKeyFile }: CredentialOptions,
): Promise<string | undefined> {
  if (sshKeyFile !== undefined) return readKey(io, sshKeyFile, "SSH key");
  if (url.startsWith("sftp:")) tell(await client.createBackupKey(), publicKeyText);
  return undefined;
}

export async function readS3Keys(
  { io }: Session,
  { accessKey, secretKeyFile, region }: CredentialOptions,
): Promise<Pick<Credentials, "access_key" | "secret_key" | "region">> {
  const secretKey = { what: "secret key", file: secretKeyFile };
  const hasSecretKey = accessKey !== undefined || secretKeyFile !== undefined;
  return {
    access_key: accessKey && asTyped(accessKey.trim(), "access key"),
    secret_key: hasSecretKey ? (await readSecret(io, secretKey)).trim() : undefined,
    region,
  };
}

/**
 * Reads the credentials, and calls `use` with each reading of the passphrase until one opens the repository. A misread
 * passphrase comes first. The daemon creates no repository with it, so the guesses after it reach only an existing one.
 * @param isNew whether a typing error could become the passphrase of a new repository
 */
export async function withCredentials<T>(
  session: Session,
  url: string,
  options: CredentialOptions,
  isNew: boolean,
  use: (credentials: Credentials) => Promise<T>,
): Promise<T> {
  const sshKey = await readSshKey(session, url, options);
  const { text, decoded } = await readPassphrase(session.io, options.passphraseFile, isNew);
  const others = { ssh_key: sshKey, ...(await readS3Keys(session, options)) };
  // No version has accepted control characters or a longer passphrase, and misread UTF-16 can have both.
  const given = isMisread(text)
    ? text.slice(0, longestPassphrase).replace(/[\p{Cc}\p{Cs}]/gu, "\ufffd")
    : text;
  const forms = [given, ...decoded.filter((one) => !one.includes("\t"))];
  return tryForms(forms, (passphrase) => use({ ...others, passphrase }));
}

/** Call this after a new key may have been created from the passphrase. */
export function warnIfComposed({ io }: Session, passphrase: string): void {
  if (composed(passphrase) === passphrase) return;
  io.stderr.write(
    "Warning: the passphrase had decomposed accents (Unicode NFD). A key that this command creates has the composed form (NFC), which a keyboard types. This version of microceph accepts both forms. For such a key, restic alone accepts only the composed form, and so does microceph 0.4.0, so type the passphrase there instead of using this file.\n",
  );
}
