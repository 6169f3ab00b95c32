import { type CliCommand, command } from "../../cli/command.ts";
import type { CliIo } from "../../cli/io.ts";
import { confirmOption, numberFromOne } from "../../cli/option-values.ts";
import type { Table } from "../../cli/render/table.ts";
import { bytes as bytesText } from "../../cli/render/words.ts";
import type { FileSystemRow } from "./contract.ts";

export const commands: CliCommand[] = [
  command("fs", "File systems (CephFS)"),

  command("fs list", "List the file systems, and who serves them")
    .alias("ls")
    .list(({ client, print }) => print(client.fileSystems(), fileSystemTable)),

  command("fs create", "Make a file system, with the two pools it is kept in")
    .argument("<name>", "letters, digits, '.', '_' and '-'")
    .option("--size <n>", "copies (what new pools get)", numberFromOne)
    .option(confirmOption, "confirm a single copy")
    .run(async ({ client, print, io }, name, { size, yesIReallyMeanIt: confirmed }) => {
      const request = { name, confirmed, size };
      await print(client.createFileSystem(request), (made) => madeText(made, io.env));
    }),

  command("fs remove", "Remove a file system, its pools and all files")
    .argument("<name>")
    .option(confirmOption, "confirm that all files are deleted")
    .run(({ client, printResult }, name, { yesIReallyMeanIt: confirmed }) =>
      printResult(client.removeFileSystem({ name, confirmed }), () => `${name} is removed.\n`),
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
      ? "No metadata server is there to serve it yet: see microceph status.\n"
      : "";
  // A snap cannot mount, and the host's ceph-fuse has neither its ceph.conf nor a key.
  if (env.SNAP_NAME === "microceph") {
    return `${name} is made. To mount it, also on this host, a client needs what these print:
  microceph.ceph config generate-minimal-conf
  microceph.ceph fs authorize ${name} client.NAME / rw
${served}`;
  }
  return `${name} is made. Mount it with:\n  ceph-fuse --client_fs ${name} /mnt    # apt-get install ceph-fuse\n${served}`;
}
