import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { type CliCommand, command } from "../../cli/command.ts";
import type { CliIo } from "../../cli/io.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import { savedText } from "../../files/saved-text.ts";
import type { BackupReply, RestoreReply } from "./contract.ts";

const variable = "MICROCEPH_PASSPHRASE";
const passphraseOption = [
  "--passphrase-file <file>",
  `file whose first line is the passphrase; -: standard input (else $${variable})`,
] as const;

export const commands: CliCommand[] = [
  command(
    "cluster backup",
    "Write the cluster, but for its data, into a file that only a passphrase opens; on a voter",
  )
    .argument("<file>")
    .option(...passphraseOption)
    .run(async ({ client, io, print }, file, options) => {
      const [passphrase] = await passphraseOf(io, options.passphraseFile);
      const reply = await client.backup({ path: resolve(file), passphrase });
      await print(reply, writtenText);
    }),

  command(
    "cluster restore",
    "Make this fresh node the only voter of the cluster in a backup: when no voter is left",
  )
    .argument("<file>")
    .option(...passphraseOption)
    .run(async ({ client, io, print }, file, options) => {
      const [meant, undecoded = meant] = await passphraseOf(io, options.passphraseFile);
      const restore = (passphrase: string) => client.restore({ path: resolve(file), passphrase });
      const reply = await restore(meant).catch((error: unknown) => {
        if (undecoded === meant || !isMicrocephError(error, "BACKUP_REFUSED")) throw error;
        return restore(undecoded);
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
      throw new MicrocephError("USAGE", `the passphrase cannot be read: ${messageOf(error)}`);
    });
    return [firstLine(savedText(bytes)), firstLine(bytes.toString())];
  }
  const set = io.env[variable];
  if (set !== undefined && set !== "") return [firstLine(set)];
  throw new MicrocephError("USAGE", `a passphrase is needed: --passphrase-file FILE, or $${variable}`);
}

function firstLine(text: string): string {
  return text.split(/\r?\n/)[0] ?? "";
}

function writtenText({ path, bytes, name, ceph_records: records }: BackupReply): string {
  const line = `The cluster ${name} is in ${path} (${bytes} bytes). Keep it and its passphrase apart, and off this cluster.\n`;
  return records
    ? line
    : `${line}Ceph's monitors did not answer: keys of users, settings and keys of encrypted disks are NOT in it.\n`;
}

function restoredText({ name, at, handle, ceph }: RestoreReply): string {
  const lines = [
    `This node is ${handle}, the only voter of the cluster ${name} as it was on ${at}.`,
    ...(ceph === null
      ? []
      : [
          "Next, on this node and on every other that has disks of it (they join as fresh nodes do):",
          "  microceph disk adopt --without-monitors",
          "then once, on any member:",
          "  microceph cluster recover --monitors-from-osds",
        ]),
    "Members that are gone for good are forgotten with: microceph cluster remove NODE --dead",
  ];
  return `${lines.join("\n")}\n`;
}
