import { type CliCommand, command } from "#cli/command.ts";
import { confirmRepetition } from "#cli/confirm-repetition.ts";
import { confirmOption } from "#cli/option-values.ts";
import { line } from "#cli/render/words.ts";
import { freedText, purgedSentences } from "./purge-text.ts";
import { defaultKeep } from "./scheduling/default-keep.ts";
import { filesText, policyTable, policyText, restoredText, snapshotsText } from "./snapshot-text.ts";

const targetHelp =
  "name of a share, fs:NAME for a file system, or image:POOL/[NAMESPACE/]NAME for a block image";

export const commands: CliCommand[] = [
  command("snapshot", "Keep earlier states of shares, file systems and images, and restore from them"),

  command("snapshot create", "Take a snapshot, which is kept until you remove it")
    .argument("<target>", targetHelp)
    .argument("[name]", "name of the snapshot (default: manual-TIME)")
    .run(({ client, print }, target, name) =>
      print(client.createSnapshot({ target, name }), (created) =>
        line(`Created the snapshot ${created.name}.`),
      ),
    ),

  command("snapshot list", "List the snapshots of a share, file system or image, newest first")
    .argument("<target>", targetHelp)
    .run(({ client, print, paint }, target) =>
      print(client.snapshots({ target }), (list) => snapshotsText(list, paint)),
    ),

  command("snapshot files", "List a directory as it is in a snapshot")
    .argument("<target>", "name of a share, or fs:NAME for a file system")
    .argument("<snapshot>", "snapshot that contains the directory")
    .argument("[path]", "directory within the share or file system (default: the root directory)")
    .run(({ client, print, paint }, target, snapshot, path) =>
      print(client.snapshotFiles({ target, snapshot, path }), (files) => filesText(files, paint)),
    ),

  command(
    "snapshot restore",
    "Restore a file, a directory or an image from a snapshot, to a new name by default",
  )
    .argument("<target>", targetHelp)
    .argument("<snapshot>", "snapshot to restore from")
    .argument("[path]", "file or directory within the share or file system (default: everything)")
    .option("--to <name>", "new path or image name (default: the original name with the current time)")
    .option(
      "--in-place",
      "replace the current data, after taking a snapshot of it; files that do not exist in the restored snapshot are kept, unless you add --delete",
    )
    .option(
      "--delete",
      "with --in-place, also delete the files that do not exist in the restored snapshot; the snapshot that is taken first keeps them",
    )
    .preset(
      "--discard <folder>",
      "with --delete, if the restore does not fit otherwise: delete this folder's new and changed files without a snapshot; repeatable",
      (folder: string, before: readonly string[]): string[] => [...before, folder],
      [],
    )
    .option(
      "--until <time>",
      "required with --discard: keep the files and manual snapshots that are newer than this time, as the refused restore has printed it",
    )
    .option(
      "--yes",
      "repeat a restore in place that has already completed, which undoes the changes since then",
    )
    .option(confirmOption, "agree to lose the files of --discard, and the newer snapshots that are not held")
    .run(async (session, target, snapshot, path, options) => {
      const { to, inPlace, delete: deletes, discard, until, yesIReallyMeanIt: confirmed } = options;
      const job = await confirmRepetition(session, options.yes, (consent) =>
        session.client.restoreSnapshot({
          target,
          snapshot,
          path,
          to,
          in_place: inPlace,
          ...(deletes && { delete: true }),
          ...(discard.length > 0 && { discard, until, confirmed }),
          ...consent,
        }),
      );
      const { result } = await session.finish(job);
      await session.printDetails(result, restoredText);
    }),

  command("snapshot remove", "Remove a snapshot")
    .argument("<target>", targetHelp)
    .argument("<snapshot>", "snapshot to remove")
    .option(confirmOption, "agree to lose the data that exists only in this snapshot")
    .option("--force", "also remove a snapshot that an interrupted backup has left behind")
    .run(({ client, print }, target, name, { yesIReallyMeanIt: confirmed, force }) =>
      print(client.removeSnapshot({ target, name, confirmed, force }), (removed) =>
        line(`Removed the snapshot ${removed.name}. ${freedText(removed)}`),
      ),
    ),

  command(
    "snapshot release",
    "Let the snapshots and backups expire that were held after many of a share's files had changed",
  )
    .argument("<share>", "name of the share")
    .option(confirmOption, "agree to lose the data that exists only in the held snapshots and backups")
    .option("--removed", "release only the holds that were kept when a share with this name was removed")
    .run(({ client, print }, target, { yesIReallyMeanIt: confirmed, removed }) =>
      print(client.releaseHolds({ target, confirmed, ...(removed && { removed }) }), (released) =>
        line(
          removed
            ? `Released the holds that were kept when ${released.target} was removed.`
            : `Released the holds of ${released.target}. Its snapshots and backups expire as usual.\nThe newest backup may still have the damaged files. To back up now, run: microceph backup run`,
        ),
      ),
    ),

  command(
    "snapshot purge",
    "Delete all snapshots that are not held, to free their space; this also works while the cluster is full",
  )
    .argument(
      "[target...]",
      `${targetHelp}; without a target, the command only lists the snapshots that hold space`,
    )
    .option(
      confirmOption,
      "agree to lose the data that exists only in the snapshots; without it, they are only listed",
    )
    .run(({ client, printResult }, targets, { yesIReallyMeanIt: confirmed }) =>
      printResult(client.purgeSnapshots({ targets, confirmed }), (result) =>
        purgedSentences(result).map(line).join(""),
      ),
    ),

  command("snapshot policy", "Manage the schedules that take new snapshots and remove old ones"),

  command(
    "snapshot policy set",
    "Schedule snapshots, and set how many are kept; older scheduled snapshots are removed",
  )
    .argument("<target>", targetHelp)
    .option(
      "--keep <counts>",
      `how many snapshots to keep; for example, 24h,7d keeps 24 hourly and 7 daily snapshots. The units are min, h, d, w and mo (default: ${defaultKeep})`,
    )
    .option(confirmOption, "agree that the new policy removes existing snapshots")
    .run(({ client, printDetails }, target, { keep = defaultKeep, yesIReallyMeanIt: confirmed }) =>
      printDetails(client.setSnapshotPolicy({ target, keep, confirmed }), policyText),
    ),

  command("snapshot policy list", "List the policies, and whether their schedules work").list(
    ({ client, print }) => print(client.snapshotPolicies(), policyTable),
  ),

  command(
    "snapshot policy remove",
    "Remove a snapshot policy, which ends its schedule; existing snapshots are kept",
  )
    .argument("<target>", targetHelp)
    .run(({ client, print }, target) =>
      print(client.removeSnapshotPolicy({ target }), (removed) =>
        line(`Removed the policy of ${removed.target}. The existing snapshots are kept.`),
      ),
    ),
];
