import { type CliCommand, command } from "../../cli/command.ts";
import { collect } from "../../cli/option-values.ts";
import type { Table } from "../../cli/render/table.ts";
import type { PlacedReport } from "../services/contract.ts";
import type { NfsExportRow } from "./contract.ts";
import { mountCommand } from "./mount-command.ts";

export const commands: CliCommand[] = [
  command("nfs", "Folders of file systems that NFS clients can mount"),

  command("nfs export", "Folders of file systems, and who may mount them"),

  command("nfs export create", "Show a folder of a file system to NFS clients, at every gateway")
    .argument("<pseudo-path>", "the path by which clients know it: /share")
    .requiredOption("--fs <name>", "the file system: microceph fs list")
    .preset("--path <path>", "the folder of it that they see; it must be there", String, "/")
    .option("--read-only", "they may not write")
    .preset("--squash <whose>", "which users are mapped to nobody", ["none", "root", "all"], "none")
    .preset(
      "--client <address>",
      "address or network that may mount it: 192.0.2.7, 192.0.2.0/24, 192.0.2.*; may be given again (all)",
      collect,
      [],
    )
    .run(async ({ client, print, tell }, pseudo, { fs, path, readOnly = false, squash, client: clients }) => {
      const request = { pseudo_path: pseudo, fs, path, read_only: readOnly, squash, clients };
      const made = await client.createExport(request);
      const gateways = await client.nfs();
      await print(
        { made, gateways },
        (clean) => madeText(clean.made, clean.gateways),
        (all) => all.made,
      );
      if (path === "/") return;
      const isServed = (await client.fileSystems()).some((one) => one.name === fs && one.active.length > 0);
      if (!isServed) tell({ fs, path }, uncheckedText);
    }),

  command("nfs export list", "List what is exported")
    .alias("ls")
    .list(({ client, print }) => print(client.exports(), exportTable)),

  command("nfs export remove", "Remove an NFS export; the files stay")
    .argument("<pseudo-path>")
    .run(async ({ client, print }, pseudo) => {
      const removed = await client.removeExport({ pseudo_path: pseudo });
      await print(removed, () => `Removed the export ${pseudo}.\n`);
    }),
];

function exportTable(rows: readonly NfsExportRow[]): Table {
  return {
    header: ["PSEUDO PATH", "FILE SYSTEM", "PATH", "ACCESS", "SQUASH", "CLIENTS"],
    rows: rows.map(({ pseudo_path, fs, path, read_only, squash, clients }) => [
      ...[pseudo_path, fs, path, read_only ? "read only" : "read and write", squash],
      clients.length === 0 ? "all" : clients.join(","),
    ]),
  };
}

function madeText({ pseudo_path }: NfsExportRow, { wanted, nodes }: PlacedReport): string {
  const first = nodes.find(({ state, url }) => state === "placed" && url !== null);
  if (wanted === null || first?.url == null) {
    return `${pseudo_path} is exported once there is a gateway: microceph enable nfs --cluster-id NAME\n`;
  }
  return `${pseudo_path} is exported. Mount it with:\n  ${mountCommand(first.url, pseudo_path)}\n`;
}

function uncheckedText({ fs, path }: Pick<NfsExportRow, "fs" | "path">): string {
  return `No metadata server serves ${fs} now, so ${path} was not looked up: gateways leave out a folder that does not exist.\n`;
}
