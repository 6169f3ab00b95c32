import { resolve } from "node:path";
import { type CliCommand, command } from "../../../cli/command.ts";
import type { CliIo } from "../../../cli/io.ts";
import {
  asTyped,
  readPassphrase,
  type Secret,
  passphraseVariable as variable,
} from "../../../cli/secret-input.ts";
import { isMicrocephError, MicrocephError } from "../../../errors/microceph-error.ts";
import { isWrongPassphrase } from "../../../health/older-members.ts";
import { isMisread, misreadRule, typedAndMisread } from "../../../ids/misread-text.ts";
import type { BackupReply, RestoreReply } from "./contract.ts";

const longestPassphrase = 1024;
const passphraseOption = [
  "--passphrase-file <file>",
  `file with the passphrase on its first line, or - for standard input (default: $${variable})`,
] as const;

export const commands: CliCommand[] = [
  command(
    "cluster backup",
    "Save the cluster's keys and settings to an encrypted file; run it on a voter. It saves no data: `microceph backup run` does that",
  )
    .argument("<file>", "backup file to create")
    .option(...passphraseOption)
    .run(async ({ client, io, print, tell }, file, options) => {
      const passphrase = asTyped((await passphraseOf(io, options.passphraseFile, true)).text, "passphrase");
      const blank = blankOf(passphrase);
      if (blank !== null) {
        tell(
          blank,
          (text) =>
            `Warning: ${text}, which counts as part of the passphrase. If that is a mistake, remove the space and back up again.\n`,
        );
      }
      const reply = await client.backup({ path: resolve(file), passphrase });
      await print(reply, writtenText);
    }),

  command(
    "cluster restore",
    "Restore a backup on a new node after all voters are lost; this node becomes the only voter",
  )
    .argument("<file>", "backup file to read")
    .option(...passphraseOption)
    .run(async ({ client, io, print, tell }, file, options) => {
      const given = await passphraseOf(io, options.passphraseFile, false);
      let refusal: unknown;
      for (const passphrase of sealedForms(given)) {
        const reply = await client.restore({ path: resolve(file), passphrase }).catch((error: unknown) => {
          if (!isMicrocephError(error, "BACKUP_REFUSED") || !isWrongPassphrase(error)) throw error;
          refusal ??= withCauseNamed(error, given.text);
        });
        if (reply === undefined) continue;
        if (passphrase !== given.text || isMisread(passphrase)) tell(misreadWarning, (text) => `${text}\n`);
        return print(reply, restoredText);
      }
      throw refusal;
    }),
];

const misreadWarning =
  "Warning: this backup was encrypted with a misread passphrase, because the passphrase was not plain UTF-8 text. Save the passphrase as UTF-8, and create a new backup with: microceph cluster backup FILE --passphrase-file FILE";

/** Throws USAGE. */
async function passphraseOf(io: CliIo, file: string | undefined, isNew: boolean): Promise<Secret> {
  if (file !== undefined || io.env[variable]) return readPassphrase(io, file, isNew);
  throw new MicrocephError(
    "USAGE",
    `a passphrase is required: use --passphrase-file FILE, or set $${variable}`,
  );
}

/** The passphrase, followed by the texts that earlier versions made of it, depending on how it had been saved. */
function sealedForms({ text, undecoded }: Secret): string[] {
  const utf16 = Buffer.from(`\ufeff${text}\r\n`, "utf16le");
  const piped = [utf16, utf16.subarray(2), Buffer.from(utf16).swap16()].map(
    (bytes) => bytes.toString().split(/[\r\n]/)[0] ?? "",
  );
  const saved = [...typedAndMisread(text), `\ufeff${text}`].flatMap((form) => [form, `${form}\r`]);
  const others = [undecoded, ...saved, ...piped].filter(({ length }) => length <= longestPassphrase);
  return [...new Set([text, ...others])];
}

/** Describes a blank at either end of a passphrase, where an editor does not show it. */
function blankOf(passphrase: string): string | null {
  if (passphrase !== passphrase.trimEnd()) return "the passphrase ends with a space";
  return passphrase === passphrase.trimStart() ? null : "the passphrase begins with a space";
}

function withCauseNamed(error: MicrocephError, passphrase: string): MicrocephError {
  if (isMisread(passphrase)) {
    const hint = `The passphrase ${misreadRule}. Save it as UTF-8, and try again.`;
    return new MicrocephError(error.code, error.message, { data: error.data, hint });
  }
  const blank = blankOf(passphrase);
  const hint =
    blank === null
      ? "Check the passphrase. If the passphrase file had a trailing space when the backup was created, that space is part of the passphrase."
      : `Note that ${blank}. Remove the space and try again.`;
  return new MicrocephError(error.code, error.message, { data: error.data, hint });
}

function writtenText({ path, bytes, name, ceph_records: records }: BackupReply): string {
  const line = `Backed up cluster ${name} to ${path} (${bytes} bytes). Store the file and its passphrase in two different places outside this cluster.\nThis file holds keys and settings, but none of your data. To back up shares, images and buckets, add a backup target and run: microceph backup run\n`;
  return records
    ? line
    : `${line}The Ceph monitors did not respond, so the backup does NOT contain user keys, Ceph settings or disk encryption keys.\n`;
}

function restoredText({ name, at, handle, ceph, client_keys: keys = [] }: RestoreReply): string {
  const lines = [
    `Restored the cluster ${name} as it was on ${at}. This node is ${handle}, the only voter of the cluster.`,
    ...(ceph === null
      ? []
      : [
          "Next, let the other nodes that hold the cluster's disks join again as new nodes. Run the following command on each of those nodes, and on this node:",
          "  microceph disk adopt --without-monitors",
          "Then run this once, on any member:",
          "  microceph cluster recover --monitors-from-osds",
          "A node that adopts disks gets the zone, memory budget and pinned daemons of their former host.",
        ]),
    "SMB users, their passwords, the users and clients of shares and NFS exports, and the web page's accounts are as they were in the backup. Revoke again any access that you have revoked since.",
    ...(keys.length === 0
      ? []
      : [`The keys that these Ceph users had then will work again: ${keys.join(", ")}`]),
    "`microceph status` lists the settings that were not restored. Set them again before you remove the former members.",
    "Remove each permanently lost member with: microceph cluster remove NODE --dead",
  ];
  return `${lines.join("\n")}\n`;
}
