import { resolve } from "node:path";
import { type CliCommand, command } from "#cli/command.ts";
import { asTyped } from "#cli/secret-input.ts";
import type { BackupReply, RestoreReply } from "./contract.ts";
import { blankOf, passphraseOf, passphraseOption, withPassphrase } from "./passphrase.ts";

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
    .run(async (session, file, options) => {
      const reply = await withPassphrase(session, options.passphraseFile, (passphrase) =>
        session.client.restore({ path: resolve(file), passphrase }),
      );
      await session.print(reply, restoredText);
    }),
];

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
