import { command } from "#cli/command.ts";
import { jsonOption } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { line } from "#cli/render/words.ts";
import type { ReplicatedFileSystem } from "./contract.ts";
import { foldersData, volumeData } from "./replication-data.ts";

const ofFolder = (path: string, description: string) =>
  command(path, description)
    .requiredOption("--volume <name>", "the file system (see `microceph fs list`)")
    .option("--dir-path <path>", "absolute path of a directory in the file system")
    .option("--subvolume <name>", "a subvolume or a share, instead of --dir-path")
    .option("--subvolumegroup <name>", "the group of the subvolume");

export const fileCommands = [
  ofFolder(
    "replication enable cephfs",
    "Mirror the snapshots of a directory to the file system with the same name at another site",
  )
    .requiredOption("--remote <name>", "name of the remote site")
    .option("--yes", "agree to replace an entry of the subvolume that copies nothing")
    .run(async ({ client, print, tell }, { dirPath, subvolumegroup, yes, ...options }) => {
      const reply = await client.enableFileReplication({
        ...{ ...options, dir_path: dirPath, subvolume_group: subvolumegroup },
        confirmed: yes,
      });
      await print(reply, (one) => folderTable([one]));
      tell(
        `Mirroring to ${options.remote} is enabled. The state is unknown until a mirror daemon reports. To see the progress, run \`microceph replication status cephfs ${options.volume}\`.`,
        line,
      );
      for (const note of reply.notes ?? []) tell(note, line);
    }),

  ofFolder(
    "replication disable cephfs",
    "Stop mirroring a directory, or a whole file system if no directory is given; the remote copies are kept",
  )
    .option(
      "--force",
      "stop mirroring the whole file system, including all directories that are still mirrored",
    )
    .run(({ client, print }, { dirPath, subvolumegroup, ...options }) => {
      const request = { ...options, dir_path: dirPath, subvolume_group: subvolumegroup };
      const what = dirPath ?? options.subvolume;
      const of = what === undefined ? options.volume : `${what} of ${options.volume}`;
      return print(client.disableFileReplication(request), () => `${of} is no longer mirrored.\n`);
    }),

  command("replication list cephfs", "List the mirrored directories and their status")
    .option(...jsonOption)
    .list(async ({ client, print, printLine }, { json }) => {
      const volumes = await client.fileReplication();
      return json ? printLine(foldersData(volumes)) : print(volumes, folderTable);
    }),

  command("replication status cephfs", "Show the mirroring status of a file system's directories")
    .argument("<volume>", "the file system")
    .option(...jsonOption)
    .run(async ({ client, print, printLine }, volume, { json }) => {
      const volumes = await client.fileReplication({ volume });
      return json ? printLine(volumes.map(volumeData)[0]) : print(volumes, folderTable);
    }),
];

function folderTable(volumes: readonly ReplicatedFileSystem[]): Table {
  return {
    header: ["VOLUME", "FOLDER", "REMOTE", "STATE", "LAST SNAPSHOT", "SYNCED", "DELETED", "RENAMED"],
    rows: volumes.flatMap(({ volume, remotes, folders }) =>
      folders.map(({ path, state, last_snapshot, synced, deleted, renamed }) => [
        ...[volume, path, remotes.join(","), state, last_snapshot ?? ""],
        ...[synced, deleted, renamed].map(String),
      ]),
    ),
  };
}
