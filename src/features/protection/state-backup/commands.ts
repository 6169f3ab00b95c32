import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { type CliCommand, command } from "../../../cli/command.ts";
import type { CliIo } from "../../../cli/io.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { savedText } from "../../../files/saved-text.ts";
import { isWrongPassphrase } from "../../../health/older-members.ts";
import type { BackupReply, RestoreReply } from "./contract.ts";

const variable = "MICROCEPH_PASSPHRASE";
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
      const [passphrase] = await passphraseOf(io, options.passphraseFile);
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
    .run(async ({ client, io, print }, file, options) => {
      const [meant, undecoded = meant] = await passphraseOf(io, options.passphraseFile);
      const restore = (passphrase: string) => client.restore({ path: resolve(file), passphrase });
      const reply = await restore(meant)
        .catch((error: unknown) => {
          if (undecoded === meant || !isMicrocephError(error, "BACKUP_REFUSED")) throw error;
          return restore(undecoded);
        })
        .catch((error: unknown) => {
          throw withBlankNamed(error, meant);
        });
      await print(reply, restoredText);
    }),
];

/**
 * Never an argument: those are seen by every user of the host. Of a file also its bytes taken for UTF-8, byte-order mark
 * included: earlier versions sealed backups with that. Throws USAGE.
 */
async function passphraseOf(io: CliIo, file: string | undefined): Promise<[string, string?]> {
  if (file === "-") return [(await io.ask("")) ?? ""];
  if (file !== undefined) {
    const bytes = await readFile(file).catch((error: unknown) => {
      throw new MicrocephError("USAGE", `cannot read the passphrase: ${messageOf(error)}`);
    });
    return [firstLine(savedText(bytes)), firstLine(bytes.toString())];
  }
  const set = io.env[variable];
  if (set !== undefined && set !== "") return [firstLine(set)];
  throw new MicrocephError(
    "USAGE",
    `a passphrase is required: use --passphrase-file FILE, or set $${variable}`,
  );
}

/** Describes a blank at either end of a passphrase, where an editor does not show it. */
function blankOf(passphrase: string): string | null {
  if (passphrase !== passphrase.trimEnd()) return "the passphrase ends with a space";
  return passphrase === passphrase.trimStart() ? null : "the passphrase begins with a space";
}

function withBlankNamed(error: unknown, passphrase: string): unknown {
  if (!isMicrocephError(error, "BACKUP_REFUSED") || !isWrongPassphrase(error)) return error;
  const blank = blankOf(passphrase);
  const hint =
    blank === null
      ? "Check the passphrase. If the passphrase file had a trailing space when the backup was created, that space is part of the passphrase."
      : `Note that ${blank}. Remove the space and try again.`;
  return new MicrocephError(error.code, error.message, { data: error.data, hint });
}

function firstLine(text: string): string {
  return text.split(/\r?\n/)[0] ?? "";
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
