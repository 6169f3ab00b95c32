import type { Job } from "#api/contract/jobs.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { parseDuration } from "#cli/duration.ts";
import { confirmOption } from "#cli/option-values.ts";
import { isPerson } from "#cli/question.ts";
import { passphraseVariable, readSecret } from "#cli/secret-input.ts";
import type { Session } from "#cli/session.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { outcomeOf } from "#features/outcomes.ts";
import { byteSize } from "#ids/byte-size.ts";
import {
  addedText,
  backedUpText,
  backUpNow,
  backupTable,
  contentsTable,
  passphraseText,
  planText,
  restoredText,
  targetTable,
  verifiedText,
} from "./backup-text.ts";
import type { Layout, PassphraseProof, RestoreResult } from "./contract.ts";
import { needsFormatting } from "./disks/disk-consent.ts";
import { findFiles } from "./finding/find-command.ts";
import {
  readS3Keys,
  readSshKey,
  warnIfComposed,
  withCredentialOptions,
  withCredentials,
  withKeyOptions,
} from "./targets/ask-credentials.ts";

const targetHelp = "backup target (default: the only one)";
const sourceHelp = "share:NAME, fs:NAME, image:POOL/NAME or bucket:NAME; a trailing * is a wildcard";

export const commands: CliCommand[] = [
  command("backup", "Back up shares, file systems, images and buckets to a location outside the cluster"),
  command("backup target", "Manage backup targets: the disks and servers that store backups"),

  withCredentialOptions(
    command("backup target add", "Add a backup target, and schedule a backup to it every night")
      .argument("<name>", "name of the backup target, such as usb or cloud")
      .argument(
        "<url>",
        "disk of this member such as /dev/sdb, directory on a mounted disk, sftp:USER@HOST:/PATH or s3:https://HOST/BUCKET",
      )
      .option(
        "--wipe",
        "format the disk first; its old data is lost, but is not overwritten (default: format only an empty disk, and keep the files on any other)",
      )
      .option(
        "--disk-id <id>",
        "ID of the disk to format, which the command prints when it asks for confirmation",
      )
      .option("--yes-i-really-mean-it", "confirm that --wipe destroys everything on the disk"),
  ).run(async (session, name, url, options) => {
    const { client } = session;
    const { wipe = false, diskId, yesIReallyMeanIt, accessKey, secretKeyFile, region, sshKeyFile } = options;
    const isDisk = url.startsWith("/dev/");
    if (!isDisk && (wipe || diskId !== undefined))
      throw new MicrocephError("USAGE", "--wipe and --disk-id apply only to a disk such as /dev/sdb");
    if (isDisk && (accessKey ?? secretKeyFile ?? region ?? sshKeyFile) !== undefined)
      throw new MicrocephError("USAGE", "the options for S3 and SFTP do not apply to a disk");
    const consent = { path: url, wipe, disk_id: yesIReallyMeanIt ? diskId : undefined };
    // A refusal, which contains the disk's ID, comes before the question for the passphrase.
    for (const disk of isDisk ? await client.backupDisks({ path: url }) : []) needsFormatting(disk, consent);
    const added = await withCredentials(session, url, options, true, async (credentials) => {
      const { passphrase } = credentials;
      const target = isDisk
        ? (await session.finish(await client.addBackupDisk({ name, passphrase, ...consent }))).result
        : await client.addBackupTarget({ name, url, ...credentials });
      if (target.created) warnIfComposed(session, passphrase);
      return target;
    });
    await session.printDetails(added, addedText);
  }),

  command("backup target list", "List the backup targets and their last results").list(({ client, print }) =>
    print(client.backupTargets(), targetTable),
  ),

  command(
    "backup target remove",
    "Stop using a backup target, after checking that you have its passphrase; the backups are kept",
  )
    .argument("<name>", "backup target to remove")
    .option("--disk <id>", "remove only this lost or retired disk, whose ID `backup target show` lists")
    .option("--passphrase-file <file>", "file with the passphrase (default: $MICROCEPH_PASSPHRASE, or ask)")
    .option(
      confirmOption,
      "proceed without the passphrase, although nobody may be able to read the backups afterwards",
    )
    .run(async (session, name, { disk, yesIReallyMeanIt: confirmed, ...options }) => {
      const { client, io } = session;
      const remove = (proof: PassphraseProof): Promise<{ name: string }> =>
        disk === undefined
          ? client.removeBackupTarget({ name, ...proof })
          : client.removeBackupDisk({ name, disk, ...proof });
      const removed = remove({ confirmed }).catch((error: unknown) => {
        const canRead = io.isInteractive || (options.passphraseFile ?? io.env[passphraseVariable]);
        if (!canRead || !isMicrocephError(error, "DATA_LOSS_UNCONFIRMED")) throw error;
        return withCredentials(session, "", options, false, ({ passphrase }) => remove({ passphrase }));
      });
      await session.print(
        removed,
        () =>
          `Removed ${disk === undefined ? "" : `the disk ${disk} from `}the backup target ${name}. Its backups are kept. To restore from them, you need their present passphrase.\n`,
      );
    }),

  withKeyOptions(
    command(
      "backup target set-credentials",
      "Replace the S3 keys or the SSH key of a backup target",
    ).argument("[name]", targetHelp),
  ).run(async (session, given, options) => {
    const { client } = session;
    const name = await chosenTarget(session, given);
    const url = (await client.backupTargets()).find((one) => one.name === name)?.url ?? "";
    const keys = {
      ssh_key: await readSshKey(session, url, options),
      ...(await readS3Keys(session, options)),
    };
    await setCredentials(session, { name, ...keys });
  }),

  command("backup target accept-host-key", "Trust the new SSH host key of a backup target's server")
    .argument("<name>", "backup target whose server has a new host key")
    .argument("<fingerprint>", "fingerprint of the new key, which begins with SHA256:")
    .run((session, name, fingerprint) => setCredentials(session, { name, host_key: fingerprint })),

  command("backup target set-passphrase", "Replace the passphrase of a backup target's repository")
    .argument("[name]", targetHelp)
    .option("--passphrase-file <file>", "file with the new passphrase (default: ask)")
    .run(async (session, given, { passphraseFile }) => {
      const name = await chosenTarget(session, given);
      // $MICROCEPH_PASSPHRASE may still hold the old passphrase.
      const passphrase = await readSecret(session.io, {
        what: "new passphrase",
        file: passphraseFile,
        isNew: true,
      });
      await session.printResult(session.client.setBackupPassphrase({ name, passphrase }), passphraseText);
      warnIfComposed(session, passphrase);
    }),

  command(
    "backup target set",
    "Change the schedule, retention and contents of the backups in a backup target",
  )
    .argument("[name]", targetHelp)
    .option("--every <duration>", "time between backups, such as 6h or 1d, or 'off'", secondsOrOff)
    .option("--at <time>", "local time of day at which a backup starts, such as 02:00")
    .option(
      "--keep <rule>",
      "number of hourly, daily, weekly, monthly and yearly backups to keep, such as 24h,7d,4w,12mo,2y; replaces the whole rule",
    )
    .option("--limit <size>", "bandwidth limit in bytes per second, such as 2M, or 'none'", bytesOrNone)
    .preset(
      "--exclude <source>",
      `source to leave out: ${sourceHelp}. The source 'cluster' stands for the cluster's keys and settings. Repeat the option for several sources. The given sources replace the current list of exclusions, and 'none' clears the list`,
      append,
      [],
    )
    .option("--verify-every <duration>", "time between integrity checks, such as 7d, or 'off'", secondsOrOff)
    .option(
      "--layout <layout>",
      "how images and buckets are stored: with 'parts', a backup reads only their changes; with 'single', each is one file that is read completely. The first backup after a change uploads most of their data again",
      layoutNamed,
    )
    .option("--yes", "apply a shorter --keep now instead of after seven days")
    .run(async (session, given, { every, at, keep, limit, exclude, verifyEvery, layout, yes }) => {
      const change = {
        every_seconds: zeroAsNull(every),
        at,
        keep,
        limit_bytes: zeroAsNull(limit),
        exclude: exclude.length === 0 ? undefined : exclude.filter((one) => one !== "none").map(sourceName),
        verify_every_seconds: zeroAsNull(verifyEvery),
        layout,
        confirmed: yes,
      };
      const name = await chosenTarget(session, given);
      await session.printDetails(session.client.setBackupPlan({ name, ...change }), planText);
    }),

  command("backup target show", "Show the schedule, retention and contents of the backups in a backup target")
    .argument("[name]", targetHelp)
    .run(async (session, given) =>
      // A request without changes returns the current plan.
      session.print(session.client.setBackupPlan({ name: await chosenTarget(session, given) }), planText),
    ),

  command("backup run", "Back up now, or show the progress of the backup that is running")
    .argument("[name]", targetHelp)
    .run(async (session, given) =>
      session.printResult(
        session.client.runBackup({ name: await chosenTarget(session, given) }),
        backedUpText,
      ),
    ),

  command("backup list", "List the backups in a backup target, or what one backup contains")
    .argument("[name]", targetHelp)
    .option("--backup <id>", "show what this backup contains")
    .list(async (session, given, { backup: id }) => {
      const { client, print } = session;
      const name = await chosenTarget(session, given);
      if (id === undefined) await print(client.backups({ name }), backupTable);
      else await print(client.backupContents({ name, id }), contentsTable);
    }),

  command(
    "backup verify",
    "Check the integrity of a backup target, and test-restore samples of its newest backup",
  )
    .argument("[name]", targetHelp)
    .option("--all", "read all stored data instead of a part")
    .run(async (session, given, { all }) =>
      session.printResult(
        session.client.verifyBackup({ name: await chosenTarget(session, given), all }),
        verifiedText,
      ),
    ),

  command("backup forget", "Delete every copy of a deleted or excluded source from a backup target")
    .argument("<source...>", sourceHelp)
    .option("--from <target>", targetHelp)
    .option(confirmOption, "agree to delete these copies")
    .run(async (session, sources, { from, yesIReallyMeanIt: confirmed }) => {
      const name = await chosenTarget(session, from, "--from ");
      await session.printResult(
        session.client.forgetBackupSources({ name, sources: sources.map(sourceName), confirmed }),
        ({ forgotten, other_disks: others = [] }) =>
          `Deleted every copy of these deleted or excluded sources from ${name}: ${forgotten.map(({ source }) => source).join(", ")}.\n` +
          others
            .map(
              (id) =>
                `The disk ${id} keeps its copies. To delete them, connect only that disk, and repeat the command.\n`,
            )
            .join(""),
      );
    }),

  command("find", "Find a lost file in the recycle bins, snapshots and backups, and who deleted it")
    .argument(
      "<text>",
      "part of the name, in any case and with or without accents; further words in the same argument can be parts of its folders' names",
    )
    .argument("[source]", "name of a share, or fs:NAME for a file system (default: all shares)")
    .run((session, text, source) => findFiles(session, text, source && sourceName(source))),

  withCredentialOptions(
    command("backup restore", "Restore from a backup; existing data is never overwritten")
      .argument(
        "[source...]",
        `${sourceHelp}. user:NAME and s3-user:NAME restore a user with its password or keys (default: all data and users that are missing from the cluster)`,
      )
      .option(
        "--from <target>",
        "name of a backup target, the URL of a repository, or a backup disk such as /dev/sdb (default: the backup target, if there is exactly one)",
      )
      .option(
        "--backup <id>",
        "backup to restore from, or the restic snapshot of one copy (default: the newest, or the newest that has --path)",
      )
      .option(
        "--path <path>",
        "restore only this file or directory of a share or file system, or this object of a bucket",
      )
      .option("--as <name>", "restore the source under this new name")
      .option(
        "--yes",
        "when rebuilding a lost cluster, also restore its alert channels, web page accounts and snapshot policies, and resume the backups to this repository. The source 'cluster' restores only these settings",
      )
      .option("--data-only", "leave those settings out, as in a test while the other cluster still runs"),
  ).run(async (session, sources, options) => {
    const { client } = session;
    const { from, backup: id, path, as } = options;
    if (options.yes && options.dataOnly)
      throw new MicrocephError("USAGE", "--yes and --data-only contradict each other");
    const selection = { id, sources: sources.map(sourceName), path, as };
    const restore = async (start: (confirmed: boolean | undefined) => Promise<Job<RestoreResult>>) => {
      const job = await start(options.dataOnly ? false : options.yes);
      return session.finish(job).catch(async (error: unknown) => {
        return session.finish(await start(await isFormerClusterLost(session, error)));
      });
    };
    const { result } = /[/:]/.test(from ?? "")
      ? await withCredentials(session, from ?? "", options, false, (credentials) =>
          restore((confirmed) =>
            client.restoreRepository({ url: from ?? "", ...credentials, ...selection, confirmed }),
          ),
        )
      : await restore(async (confirmed) =>
          client.restoreBackup({
            name: await chosenTarget(session, from, "--from "),
            ...selection,
            confirmed,
          }),
        );
    await session.printDetails(result, restoredText);
  }),
];

/** Asks the question with which a restore has failed. Throws `error` if it is another failure, or stays unanswered. */
async function isFormerClusterLost(session: Session, error: unknown): Promise<boolean> {
  if (!isMicrocephError(error, "CONSENT_NEEDED") || !isPerson(session)) throw error;
  const answer = await session.io.ask(
    "The backup is from another cluster. If that cluster is lost, this cluster takes over its backups, alerts and accounts.\nIs that cluster lost for good? [yes/no] ",
  );
  if (!/^(?:y|yes|n|no)$/i.test(answer?.trim() ?? "")) throw error;
  return /y/i.test(answer ?? "");
}

async function setCredentials(
  { client, printResult }: Session,
  request: Parameters<Session["client"]["setBackupCredentials"]>[0],
): Promise<void> {
  await printResult(
    client.setBackupCredentials(request),
    (result) => `${outcomeOf("setBackupCredentials", result, request).text} ${backUpNow(request.name)}`,
  );
}

/** Throws NOT_FOUND, USAGE. */
async function chosenTarget(
  { client }: Session,
  given: string | undefined,
  option: "--from " | "" = "",
): Promise<string> {
  if (given !== undefined) return given;
  const names = (await client.backupTargets()).map(({ name }) => name);
  if (names.length > 1)
    throw new MicrocephError(
      "USAGE",
      `there are several backup targets; specify one of them: ${names.join(", ")}`,
      { hint: `For example, add \`${option}${names[0]}\` to the command.` },
    );
  if (names[0] !== undefined) return names[0];
  throw new MicrocephError("NOT_FOUND", "there is no backup target yet", {
    hint: "Add one with `microceph backup target add NAME URL`. To restore on a new cluster, run `microceph backup restore --from URL`.",
  });
}

/** A plain name means a share, as it does for snapshots. */
function sourceName(text: string): string {
  return text.includes(":") || text === "cluster" ? text.normalize("NFC") : `share:${text.normalize("NFC")}`;
}

function append(value: string, before: readonly string[]): string[] {
  return [...before, value];
}

// Commander would replace null, so 0 stands for "off" and "none" until the request is built.
function zeroAsNull(value: number | undefined): number | null | undefined {
  return value === 0 ? null : value;
}

function layoutNamed(text: string): Layout {
  if (text === "parts" || text === "single") return text;
  throw new MicrocephError("USAGE", `--layout takes parts or single, not "${text.slice(0, 40)}"`);
}

function secondsOrOff(text: string): number {
  return text === "off" ? 0 : parseDuration(text);
}

function bytesOrNone(text: string): number {
  const bytes = text === "none" ? 0 : byteSize(text.replace(/\/s$/, ""));
  if (bytes !== undefined) return bytes;
  throw new MicrocephError("USAGE", `--limit takes a size such as 500K or 2M, not "${text.slice(0, 40)}"`);
}
