import type { CommandBuilder } from "#cli/command.ts";
import { asTyped, readKey, readPassphrase, readSecret } from "#cli/secret-input.ts";
import type { Session } from "#cli/session.ts";
import type { Credentials } from "../contract.ts";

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
  return builder
    .option(
      "--passphrase-file <file>",
      "file with the repository's passphrase (default: $MICROCEPH_PASSPHRASE, or ask)",
    )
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

/**
 * A misread passphrase is passed on, because it may open an existing repository.
 * @param isNew whether a typing error could become the passphrase of a new repository
 */
export async function askCredentials(
  { io, client, tell }: Session,
  url: string,
  options: CredentialOptions,
  isNew: boolean,
): Promise<Credentials> {
  const { passphraseFile, accessKey, secretKeyFile, region, sshKeyFile } = options;
  if (url.startsWith("sftp:") && sshKeyFile === undefined)
    tell(await client.createBackupKey(), publicKeyText);
  const secretKey = { what: "secret key", file: secretKeyFile };
  const hasSecretKey = accessKey !== undefined || secretKeyFile !== undefined;
  return {
    ssh_key: sshKeyFile === undefined ? undefined : await readKey(io, sshKeyFile, "SSH key"),
    passphrase: (await readPassphrase(io, passphraseFile, isNew)).text,
    access_key: accessKey && asTyped(accessKey.trim(), "access key"),
    secret_key: hasSecretKey ? (await readSecret(io, secretKey)).trim() : undefined,
    region,
  };
}
