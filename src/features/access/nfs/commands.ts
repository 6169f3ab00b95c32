import type { PlacedReport } from "#api/contract/services.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { collect } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import type { Session } from "#cli/session.ts";
import type { NfsExportRow } from "./contract.ts";
import { mountCommand } from "./mount-command.ts";
import { serviceCommands } from "./service-commands.ts";

export const commands: CliCommand[] = [
  ...serviceCommands,

  command("nfs", "Share file systems over NFS"),

  command("nfs export", "Manage NFS exports"),

  command("nfs export create", "Export a directory of a file system through all NFS gateways")
    .argument("<pseudo-path>", "path that clients mount, for example /share")
    .requiredOption("--fs <name>", "file system to export (see `microceph fs list`)")
    .preset(
      "--path <path>",
      "existing directory to export, which must not contain a share or lie inside one",
      String,
      "/",
    )
    .option("--read-only", "export read-only")
    .preset(
      "--squash <users>",
      'which users of a client are treated as the unprivileged user "nobody"',
      ["none", "root", "all"],
      "none",
    )
    .requiredOption(
      "--client <address>",
      "allowed client address or network, such as 192.0.2.7 or 192.0.2.0/24, or '*' for everybody; repeatable",
      (value, before: readonly string[] = []) => collect(value, before),
    )
    .run(async (session, pseudo, { fs, path, readOnly = false, squash, client: clients }) => {
      const { client, headline, printDetails, tell } = session;
      const request = { pseudo_path: pseudo, fs, path, read_only: readOnly, squash, clients };
      const created = await client.createExport(request);
      const gateways = await client.nfs();
      await printDetails(
        { created, gateways },
        (clean) => createdText(clean.created, clean.gateways, headline),
        (all) => all.created,
      );
      if (path === "/") return;
      const isServed = (await client.fileSystems()).some((one) => one.name === fs && one.active.length > 0);
      if (!isServed) tell({ fs, path }, uncheckedText);
    }),

  command("nfs export list", "List the NFS exports").list(({ client, print }) =>
    print(client.exports(), exportTable),
  ),

  command("nfs export remove", "Remove an NFS export; the files are kept")
    .argument("<pseudo-path>", "path of the export, as clients mount it")
    .run(async ({ client, print }, pseudo) => {
      const removed = await client.removeExport({ pseudo_path: pseudo });
      await print(removed, () => `Removed the export ${pseudo}.\n`);
    }),
];

function exportTable(rows: readonly NfsExportRow[]): Table {
  return {
    header: ["PSEUDO PATH", "FILE SYSTEM", "PATH", "ACCESS", "SQUASH", "CLIENTS"],
    rows: rows.map(({ pseudo_path, fs, path, read_only, squash, clients, suspended }) => [
      pseudo_path,
      fs,
      path,
      suspended ? "suspended" : read_only ? "read only" : "read and write",
      squash,
      clients.length === 0 ? "all" : clients.join(","),
    ]),
  };
}

function createdText(
  { pseudo_path }: NfsExportRow,
  { wanted, nodes }: PlacedReport,
  headline: Session["headline"],
): string {
  const first = nodes.find(({ state, url }) => state === "placed" && url !== null);
  if (wanted === null || first?.url == null) {
    return `${headline(`Created the export ${pseudo_path}.`)} No NFS gateway is running yet; to start one, run: microceph enable nfs --cluster-id NAME\n`;
  }
  return `${headline(`${pseudo_path} is exported.`)} Mount it with:\n  ${mountCommand(first.url, pseudo_path)}\n`;
}

function uncheckedText({ fs, path }: Pick<NfsExportRow, "fs" | "path">): string {
  return `No metadata server is serving ${fs}, so ${path} could not be checked. The gateways skip the export if the directory does not exist.\n`;
}
