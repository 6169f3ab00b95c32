import type { Job } from "#api/contract/jobs.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { parseDuration } from "#cli/duration.ts";
import { collect, confirmOption, truth } from "#cli/option-values.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { erasureOption } from "#features/storage/pools/storage-options.ts";
import { byteSize } from "#ids/byte-size.ts";
import { formatDuration } from "#ids/duration.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { ShareChange } from "./contract.ts";
import { removedShareTable, shareTable, shareText } from "./share-text.ts";
import { usageText } from "./space-text.ts";
import { undeletedText } from "./undeleted-text.ts";
import { chooseVirtualIp, type VirtualIpChoice, virtualIpOutcome } from "./virtual-ip-question.ts";

const clientHelp = (protocols: string): string =>
  `address or network that is allowed to connect by ${protocols}, such as 192.0.2.0/24, or '*' for all; repeatable`;
const writers = ["smb", "nfs", "both"] as const;
const writerHelp = "protocol that has write access; with 'both', SMB and NFS do not see each other's locks";
const squashModes = ["root", "none", "all"] as const;
const squashHelp =
  "NFS users who lose their identity; 'none' lets containers change the owners of files, and 'all' makes everybody act as one owner";
const erasureHelp =
  "erasure-code new files in K data and M parity shards, or as auto chooses; existing files are not converted";
const denyHelp = "shut this user out, even if one of their groups or all users have access; repeatable";
const allUsersHelp = "whether all users, including those who are added later, have read-write access";
const unlessEmpty = (list: string[]): string[] | undefined => (list.length === 0 ? undefined : list);

export const commands: CliCommand[] = [
  command("share", "Share directories with Windows, macOS and Linux"),

  command("share create", "Create a share, and the file system and gateways that it needs")
    .argument("<name>", "name under which clients see the share")
    .option("--smb", "offer the share by SMB (default, unless --nfs is given)")
    .option("--nfs", "offer the share by NFS; requires --nfs-client or --client")
    .option("--writer <protocol>", `${writerHelp} (default: smb, if the share is offered by SMB)`, writers)
    .option("--squash <users>", `${squashHelp} (default: root)`, squashModes)
    .preset(
      "--user <name>",
      "user or @group that gets read-write access; repeatable (default: the users who exist now, unless --read-only is given)",
      collect,
      [],
    )
    .preset("--read-only <name>", "user or @group that gets read-only access; repeatable", collect, [])
    .preset("--deny <name>", denyHelp, collect, [])
    .option("--all-users <bool>", `${allUsersHelp} (default: false)`, truth)
    .preset("--smb-client <address>", `${clientHelp("SMB")} (default: all)`, collect, [])
    .preset("--nfs-client <address>", clientHelp("NFS"), collect, [])
    .preset("--client <address>", clientHelp("SMB and NFS"), collect, [])
    .option(
      "--quota <size>",
      "maximum size of the share, such as 500GiB or 2TiB, or 'none'; T and TB also mean TiB (default: none, or up to half of the free space for Time Machine)",
      quota,
    )
    .option("--time-machine", "offer the share to macOS as a backup target")
    .option(
      "--recycle-bin <duration>",
      "keep the files that SMB clients delete for this long, or 'none' (default: 7d, except for Time Machine)",
      lifetime,
    )
    .option(erasureOption[0], erasureHelp, erasureOption[2])
    .option("--yes", "accept the hosts that --erasure needs")
    .option(
      "--fs <name>",
      'file system to use or create (default: that of the other shares, or the only one that no key of `microceph connect` reaches, or a new one named "shares")',
    )
    .option(
      "--vip <address>",
      "give the cluster this virtual IP, so that shares stay available at the same address when a host fails (default: the first share leases an address from the router)",
    )
    .option("--no-vip", "do not give the cluster a virtual IP, now or with a later share or bucket")
    .option(
      confirmOption,
      "agree to fail over a share that another site mirrors to this site: the mirroring pauses, and only the users that this command names get access",
    )
    .run(async (session, name, options) => {
      // commander stores `--no-vip` as false.
      const { vip, isReported }: VirtualIpChoice =
        options.vip === undefined ? await chooseVirtualIp(session) : { vip: options.vip || "none" };
      const job = session.client.createShare({
        name,
        smb: options.smb,
        nfs: options.nfs,
        writer: options.writer,
        squash: options.squash,
        recycle_seconds: options.recycleBin === 0 ? null : options.recycleBin,
        fs: options.fs,
        users: options.user,
        read_only_users: options.readOnly,
        // A daemon of 0.4.0 would open a share without named users to everybody, but refuses this key.
        denied_users:
          options.user.length + options.readOnly.length > 0 ? unlessEmpty(options.deny) : options.deny,
        all_users: options.allUsers,
        clients: options.client,
        smb_clients: unlessEmpty(options.smbClient),
        nfs_clients: unlessEmpty(options.nfsClient),
        quota_bytes: options.quota === 0 && options.timeMachine ? null : options.quota || undefined,
        time_machine: options.timeMachine,
        vip,
        erasure: options.erasure,
        consent: options.yes,
        confirmed: options.yesIReallyMeanIt,
      });
      await showChanged(session, await job);
      if (isReported) session.tell(await virtualIpOutcome(session.client), (outcome) => outcome);
    }),

  command("share list", "List the shares, their usage, and whether they are served")
    .option("--removed", "list the removed shares whose files are still kept")
    .list(async (session, { removed }) => {
      const { client, print } = session;
      if (removed) return print(client.formerShares(), removedShareTable);
      const shares = await client.shares();
      await print(shares, shareTable);
      const readAt = shares[0]?.used_at;
      if (readAt !== undefined && session.format === "table")
        session.tell(
          Date.now() - Date.parse(readAt),
          (ageMs) => `The sizes were read ${formatDuration(ageMs)} ago, and their total is unchanged.\n`,
        );
    }),

  command("share show", "Show a share's settings, and how to connect to it")
    .argument("<name>", "share to show")
    .run(({ client, print }, name) => print(client.share({ name }), shareText)),

  command("share usage", "Show what takes the space in a share")
    .argument("<name>", "share to show")
    .argument("[folder]", "folder within the share (default: the whole share)")
    .run(({ client, print }, name, path) => print(client.shareUsage({ name, path }), usageText)),

  command("share set", "Change a share; the SMB clients of users whose rights change have to reconnect")
    .argument("<name>", "share to change")
    .preset("--user <name>", "give this user or @group read-write access; repeatable", collect, [])
    .preset("--read-only <name>", "give this user or @group read-only access; repeatable", collect, [])
    .preset("--remove-user <name>", "remove this user or @group from the share; repeatable", collect, [])
    .preset("--deny <name>", denyHelp, collect, [])
    .preset(
      "--inherit <name>",
      "undo --user, --read-only or --deny for this user, so that their groups and --all-users decide; repeatable",
      collect,
      [],
    )
    .option("--all-users <bool>", allUsersHelp, truth)
    .preset("--smb-client <address>", `${clientHelp("SMB")}; replaces the list for SMB`, collect, [])
    .preset("--nfs-client <address>", `${clientHelp("NFS")}; replaces the list for NFS`, collect, [])
    .preset("--client <address>", `${clientHelp("SMB and NFS")}; replaces both lists`, collect, [])
    .option(
      "--quota <size>",
      "maximum size of the share, such as 2TiB, or 'none'; T and TB also mean TiB",
      quota,
    )
    .option(
      "--smb <bool>",
      "whether the share is offered by SMB; turning it on admits only the listed users, unless you add --all-users true",
      truth,
    )
    .option("--nfs <bool>", "whether the share is offered by NFS", truth)
    .option(
      "--time-machine <bool>",
      "whether the share is offered to macOS as a backup target; without a quota, it gets up to half of the free space",
      truth,
    )
    .option(
      "--expect-mass-changes <bool>",
      "whether much of the share is rewritten routinely; such a share gets no alerts and no holds after ransomware",
      truth,
    )
    .option("--writer <protocol>", writerHelp, writers)
    .option("--squash <users>", squashHelp, squashModes)
    .option(erasureOption[0], erasureHelp, erasureOption[2])
    .option(
      "--yes",
      "with --erasure, accept the hosts that it needs; with --writer or --squash, accept that the files of NFS clients lose their owners and modes, or are renamed; otherwise, apply a shorter --recycle-bin now instead of after seven days",
    )
    .option(
      "--recycle-bin <duration>",
      "keep the files that SMB clients delete for this long, such as 7d, or 'none'",
      lifetime,
    )
    .run(async (session, name, options) => {
      const job = session.client.setShare({
        name,
        smb: options.smb,
        nfs: options.nfs,
        writer: options.writer,
        squash: options.squash,
        consent: options.yes,
        erasure: options.erasure,
        recycle_seconds: options.recycleBin === 0 ? null : options.recycleBin,
        all_users: options.allUsers,
        add_users: options.user,
        add_read_only_users: options.readOnly,
        remove_users: options.removeUser,
        deny_users: unlessEmpty(options.deny),
        inherit_users: unlessEmpty(options.inherit),
        clients: unlessEmpty(options.client),
        smb_clients: unlessEmpty(options.smbClient),
        nfs_clients: unlessEmpty(options.nfsClient),
        quota_bytes: options.quota === 0 ? null : options.quota,
        time_machine: options.timeMachine,
        expect_mass_changes: options.expectMassChanges,
      });
      await showChanged(session, await job);
    }),

  command("share rename", "Change the name of a share; its files, snapshots and backups stay with it")
    .argument("<name>", "share to rename")
    .argument("<new-name>", "name by which clients connect from now on")
    .option("--yes", "accept that the connected clients are disconnected")
    .run(async (session, name, newName, { yes }) => {
      await showChanged(session, await session.client.renameShare({ name, new_name: newName, consent: yes }));
    }),

  command("share remove", "Remove a share; its files are kept unless you add --delete-files")
    .argument("<name>", "share to remove")
    .option(
      "--delete-files",
      "also delete all files and snapshots of the share; this also works for a share that was removed earlier",
    )
    .option(confirmOption, "agree to delete all its files")
    .run(
      async (
        { client, finish, printDetails },
        name,
        { deleteFiles = false, yesIReallyMeanIt: confirmed },
      ) => {
        const { result } = await finish(
          await client.removeShare({ name, delete_files: deleteFiles, confirmed }),
        );
        await printDetails(result, (removed) => removedText(removed.name, deleteFiles));
      },
    ),

  command("share repair", "Make files that were copied into a share by hand usable for the share's clients")
    .argument("<name>", "share to repair")
    .option("--yes", "accept that such files lose their owners and modes, and may be renamed")
    .run(({ client, printResult }, name, { yes }) =>
      printResult(
        client.repairShare({ name, consent: yes }),
        ({ checked, repaired, renamed }) =>
          `Checked ${checked} files and folders, repaired the owner or mode of ${repaired}, and renamed ${renamed}.\n`,
      ),
    ),

  command("share empty-bin", "Delete the files in a share's recycle bin")
    .argument("<name>", "share whose recycle bin is emptied")
    .option(confirmOption, "agree to delete these files")
    .run(({ client, printResult }, name, { yesIReallyMeanIt: confirmed }) =>
      printResult(
        client.emptyRecycleBin({ name, confirmed }),
        (share) =>
          `Emptied the recycle bin of ${share.name}. Files that a snapshot contains still use space.\n`,
      ),
    ),

  command("share undelete", "Move a file or folder out of a share's recycle bin")
    .argument("<name>", "name of the share")
    .argument("<path>", "path in the recycle bin, as `microceph find` prints it")
    .run(({ client, print }, name, path) =>
      print(client.undeleteFile({ name, path }), (restored) => `${undeletedText(restored)}\n`),
    ),

  command("share home-folders", "Show or set whether each user gets a private share")
    .argument("[bool]", "true creates the missing home folders, and false keeps the existing ones", truth)
    .run(({ client, print, printResult }, enabled) =>
      enabled === undefined
        ? print(client.homeFolders(), (setting) => homeFoldersText(setting.enabled))
        : printResult(client.setHomeFolders({ enabled }), ({ homes }) =>
            [
              homeFoldersText(enabled),
              ...homes.map(({ user, share }) => `The home folder of ${user} is the share ${share}.\n`),
            ].join(""),
          ),
    ),
];

function homeFoldersText(isEnabled: boolean): string {
  return `New users get ${isEnabled ? "a" : "no"} home folder.\n`;
}

/** Seconds; 0 means no recycle bin. */
function lifetime(text: string): number {
  return text === "none" ? 0 : parseDuration(text);
}

async function showChanged({ client, finish, printDetails }: Session, job: Job<ShareChange>): Promise<void> {
  const { name } = (await finish(job)).result;
  await printDetails(client.share({ name }), shareText);
}

function removedText(name: string, deleteFiles: boolean): string {
  if (deleteFiles) return `Removed the share ${name} and deleted its files.\n`;
  return `Removed the share ${name}. Its files are kept, and a new share with this name will contain them. To delete them, run:\n  microceph share remove ${shellWord(name)} --delete-files --yes-i-really-mean-it\n`;
}

/** Bytes; 0 means no quota. */
function quota(text: string): number {
  const bytes = text === "none" ? 0 : byteSize(text);
  if (bytes !== undefined) return bytes;
  throw new MicrocephError("USAGE", `--quota takes a size such as 500G or 2T, not "${text.slice(0, 40)}"`);
}
