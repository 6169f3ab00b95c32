import { readFile } from "node:fs/promises";
import type { CommandBuilder } from "../../../cli/command.ts";
import type { CliIo } from "../../../cli/io.ts";
import { MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { savedText } from "../../../files/saved-text.ts";
import type { Credentials } from "./contract.ts";

// A secret is never an argument, because every user of the host can see arguments.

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
    .option("--ssh-key-file <file>", "SFTP: private key that has no passphrase; the cluster stores a copy");
}

async function fileText(file: string, what: string): Promise<string> {
  const bytes = await readFile(file).catch((error: unknown) => {
    throw new MicrocephError("USAGE", `cannot read the ${what}: ${messageOf(error)}`);
  });
  return savedText(bytes);
}

async function readSecret(io: CliIo, what: string, file: string | undefined, isNew = false): Promise<string> {
  if (file !== undefined && file !== "-") return (await fileText(file, what)).split(/\r?\n/)[0] ?? "";
  const secret = await io.ask(io.isInteractive ? `Enter the ${what}: ` : "", { secret: true });
  if (secret === null || secret === "") throw new MicrocephError("USAGE", `no ${what} was entered`);
  if (isNew && io.isInteractive && secret !== (await io.ask(`Repeat the ${what}: `, { secret: true })))
    throw new MicrocephError("USAGE", "the two passphrases do not match, so nothing was changed");
  return secret;
}

/** It ignores $MICROCEPH_PASSPHRASE, which may still hold the old passphrase. */
export function askNewPassphrase(io: CliIo, file: string | undefined): Promise<string> {
  return readSecret(io, "new passphrase", file, true);
}

/** @param isNew whether a typing error could become the passphrase of a new repository */
export async function askCredentials(
  io: CliIo,
  options: CredentialOptions,
  isNew: boolean,
): Promise<Credentials> {
  const { passphraseFile, accessKey, secretKeyFile, region, sshKeyFile } = options;
  const fromVariable = passphraseFile === undefined ? io.env.MICROCEPH_PASSPHRASE : undefined;
  const hasSecretKey = accessKey !== undefined || secretKeyFile !== undefined;
  return {
    ssh_key: sshKeyFile === undefined ? undefined : await fileText(sshKeyFile, "SSH key"),
    passphrase: fromVariable || (await readSecret(io, "passphrase", passphraseFile, isNew)),
    access_key: accessKey,
    secret_key: hasSecretKey ? await readSecret(io, "secret key", secretKeyFile) : undefined,
    region,
  };
}
