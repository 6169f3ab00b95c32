import { type CliCommand, command, shortFormat } from "../../cli/command.ts";
import { nodeHelp } from "../../cli/option-values.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { MigrationReply } from "./contract.ts";
import { initCommand } from "./init-command.ts";
import { clusterTable } from "./member-table.ts";
import { removalCommands } from "./removal-commands.ts";
import { sqlCommand } from "./sql-command.ts";
import { tokenCommands } from "./token-commands.ts";

export const commands: CliCommand[] = [
  command("cluster", "Found, configure, upgrade and recover the cluster; manage its members"),

  command("cluster bootstrap", "Found a cluster on this node now, instead of waiting for others")
    .option("--name <name>", "name of the cluster")
    .option("--microceph-ip <address>", "address of this node, and of the first Ceph monitor")
    .option("--mon-ip <address>", "address of this node for the first Ceph monitor, if another")
    .option(
      "--public-network <cidr>",
      "network of Ceph's clients, a subnet of this node; others between commas",
    )
    .option("--cluster-network <cidr>", "network between the OSDs, a subnet of this node")
    .option("--availability-zone <zone>", "zone of this node: voters and monitors are spread over zones")
    .option("--v2-only", "daemons speak the second messenger protocol alone (port 3300)")
    .option("--defer-ceph", "members only: Ceph waits for `microceph cluster bootstrap-ceph`")
    .run(({ client, printResult }, options) => {
      for (const [field, value] of Object.entries(options)) {
        if (value === "") throw new MicrocephError("USAGE", `--${kebab(field)} was given without a value`);
      }
      return printResult<{ fsid?: string } | null>(client.bootstrap(options), (done) => {
        if (options.deferCeph) return "The cluster is founded. Next: microceph cluster bootstrap-ceph\n";
        const fsid = done?.fsid === undefined ? "" : ` (Ceph ${done.fsid})`;
        return `The cluster is founded${fsid}. Next: microceph disk add …, microceph status\n`;
      });
    }),

  command("cluster list", "List the members")
    .with(shortFormat)
    .list(({ client, print }) => print(client.members(), clusterTable)),

  command("cluster rename", "Rename a member; Ceph keeps the old name")
    .argument("<node>", nodeHelp)
    .argument("<name>", "letters, digits, '.', '_' and '-'")
    .run(({ client, print }, node, name) =>
      print(client.renameMember({ node, name }), (clean) => `${node} is called ${clean.name} now.\n`),
    ),

  command("cluster migrate", "Move one member's vote, monitor, manager and metadata server to another")
    .argument("<source>", nodeHelp)
    .argument("<destination>", nodeHelp)
    .run(({ client, printResult }, source, destination) =>
      printResult<MigrationReply>(
        client.migrate({ source, destination }),
        (done) => `${done.moved.join(", ")} moved from ${done.source} to ${done.destination}.\n`,
      ),
    ),

  initCommand,
  ...tokenCommands,
  ...removalCommands,
  sqlCommand,
];

function kebab(field: string): string {
  return field.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
