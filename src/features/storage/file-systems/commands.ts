import { type CliCommand, command } from "#cli/command.ts";
import type { CliIo } from "#cli/io.ts";
import { confirmOption, numberFromOne } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { bytes as bytesText } from "#cli/render/words.ts";
import { removalText } from "#features/storage/pools/removal-text.ts";
import { classOption, erasureOption, storageText } from "#features/storage/pools/storage-options.ts";
import { kernelMountCommand } from "#health/remedies.ts";
import { packagedRuntime } from "#process/runtime.ts";
import type { FileSystemRow } from "./contract.ts";

export const commands: CliCommand[] = [
  command("fs", "Manage shared file systems (CephFS)"),

  command("fs list", "List the file systems and their metadata servers").list(({ client, print }) =>
    print(client.fileSystems(), fileSystemTable),
  ),

  command("fs create", "Create a file system with its data and metadata pools")
    .argument("<name>", "file system name: letters, digits, '.', '_' and '-'")
    .option("--size <n>", "number of replicas (default: the cluster's default for new pools)", numberFromOne)
    .option(...classOption)
    .option(...erasureOption)
    .option(confirmOption, "allow a single replica; one disk failure then loses data")
    .run(async (session, name, { size, yesIReallyMeanIt: confirmed, ...storage }) => {
      const { client, print, io } = session;
      const request = { name, confirmed, size, class: storage.class, erasure: storage.erasure };
      await print(
        client.createFileSystem(request),
        (made) => `${storageText(made.storage)}${madeText(made, io.env)}`,
      );
    }),

  command("fs remove", "Remove a file system, its pools and all files")
    .argument("<name>", "file system to remove")
    .option(confirmOption, "agree to delete all files in the file system")
    .option("--force", "continue even if images that might need its pools cannot be checked")
    .run(({ client, printResult }, name, { yesIReallyMeanIt: confirmed, force }) =>
      printResult(client.removeFileSystem({ name, confirmed, force }), (result) =>
        removalText(`file system ${name}`, result),
      ),
    ),
];

function fileSystemTable(rows: readonly FileSystemRow[]): Table {
  return {
    header: ["NAME", "METADATA POOL", "DATA POOLS", "ACTIVE", "STANDBY", "STORED"],
    rows: rows.map(({ name, metadata_pool, data_pools, active, standby, bytes }) => [
      ...[name, metadata_pool, data_pools.join(","), active.join(","), String(standby)],
      bytes === null ? "" : bytesText(bytes),
    ]),
  };
}

function madeText({ name, active, standby }: FileSystemRow, env: CliIo["env"]): string {
  const served =
    active.length + standby === 0
      ? "No metadata server is running yet, so the file system cannot be mounted. Check `microceph status`.\n"
      : "";
  // A snap cannot mount, and the host's ceph-fuse has neither its ceph.conf nor a key.
  if (env.SNAP_NAME === "microceph") {
    return `Created file system ${name}. To mount it on this host or on another machine, run:\n  microceph connect linux NAME --fs ${name}\n${served}`;
  }
  const install = packagedRuntime() === null ? "    # apt-get install ceph-fuse" : "";
  // Debian has ceph-fuse only for amd64.
  const mount =
    process.arch === "x64"
      ? `ceph-fuse --client_fs ${name} /mnt${install}`
      : kernelMountCommand(name, "/mnt");
  return `Created file system ${name}. Mount it with:\n  ${mount}\nTo mount it on another machine, run:\n  microceph connect linux NAME --fs ${name}\n${served}`;
}
