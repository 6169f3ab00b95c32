import { type CliCommand, command, shortFormat } from "#cli/command.ts";
import { nodeHelp } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { naturally, presenceText, warningLines } from "#cli/render/words.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { ClusterMember } from "./contract.ts";
import { removalCommands } from "./removal-commands.ts";
import { sqlCommand } from "./sql-command.ts";
import { tokenCommands } from "./token-commands.ts";

export const commands: CliCommand[] = [
  command("cluster", "Create, configure, upgrade and recover the cluster, and manage its members"),

  command("cluster bootstrap", "Create a new cluster on this node, without waiting for other nodes")
    .option("--name <name>", "name of the cluster")
    .option("--microceph-ip <address>", "address of this node, also used for the first Ceph monitor")
    .option(
      "--mon-ip <address>",
      "address for the first Ceph monitor, if it differs from --microceph-ip; 127.0.0.1 creates a host-local cluster, which needs no network",
    )
    .option(
      "--public-network <cidr>",
      "subnet that Ceph clients use; this node must have an address in it; separate several subnets with commas",
    )
    .option(
      "--cluster-network <cidr>",
      "subnet for replication traffic between OSDs; this node must have an address in it",
    )
    .option(
      "--availability-zone <zone>",
      "availability zone of this node; voters and monitors are spread across zones",
    )
    .option("--v2-only", "use only version 2 of Ceph's messenger protocol (port 3300)")
    .option(
      "--default-cipher <type>",
      "type of Ceph's keys: aes256k (default), or the weaker aes for clients with Linux before 7.0",
    )
    .option(
      "--defer-ceph",
      "create the cluster without Ceph; start Ceph later with `microceph cluster bootstrap-ceph`",
    )
    .run(({ client, printResult }, options) => {
      for (const [field, value] of Object.entries(options)) {
        // As in MicroCeph, an empty cipher is the default one.
        if (value === "" && field !== "defaultCipher")
          throw new MicrocephError("USAGE", `--${kebab(field)} was given without a value`);
      }
      return printResult(client.bootstrap(options), (done) => {
        if (options.deferCeph) return "Created the cluster. Next: microceph cluster bootstrap-ceph\n";
        const fsid = done?.fsid === undefined ? "" : ` (Ceph ${done.fsid})`;
        const outcome =
          done?.members === undefined
            ? `Created the cluster${fsid}`
            : `${done.members.join(", ")} had already formed an empty cluster${fsid}, and your options were applied to that cluster`;
        return `${outcome}. Next, add disks with \`microceph disk add\` and check \`microceph status\`.\n`;
      });
    }),

  command("cluster list", "List the members")
    .with(shortFormat)
    .list(({ client, print }) => print(client.members(), clusterTable)),

  command("cluster rename", "Rename a member; its daemons and its host entry in Ceph keep the old name")
    .argument("<node>", nodeHelp)
    .argument("<name>", "new name: letters, digits, '.', '_' and '-'")
    .run(({ client, print }, node, name) =>
      print(client.renameMember({ node, name }), (clean) => `Renamed ${node} to ${clean.name}.\n`),
    ),

  command(
    "cluster migrate",
    "Move the voter, monitor, manager and metadata server roles from one member to another",
  )
    .argument("<source>", nodeHelp)
    .argument("<destination>", nodeHelp)
    .run(({ client, printResult }, source, destination) =>
      printResult(
        client.migrate({ source, destination }),
        (done) => `${done.moved.join(", ")} moved from ${done.source} to ${done.destination}.\n`,
      ),
    ),

  command("cluster take-back", "Give a reinstalled host its name, roles, disks and backup targets again")
    .argument("<node>", nodeHelp)
    .option("--yes", "continue although some of its disks are missing, and remove those from the cluster")
    .run(async (session, node, { yes }) => {
      const { result: reply } = await session.finish(await session.client.takeBack({ node, consent: yes }));
      await session.print(reply, ({ name }) => `Took ${name} back.\n`);
      if (reply.warnings.length > 0) session.tell(reply.warnings, warningLines);
    }),

  ...tokenCommands,
  ...removalCommands,
  sqlCommand,
];

function kebab(field: string): string {
  return field.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** `microceph cluster list`. */
export function clusterTable(members: readonly ClusterMember[]): Table {
  return {
    header: ["NAME", "ADDRESS", "ROLE", "FINGERPRINT", "STATUS", "PRESENCE", "LAST SEEN"],
    spare: ["LAST SEEN", "FINGERPRINT"],
    rows: [...members]
      .sort((a, b) => naturally(a.name, b.name))
      .map(({ name, address, role, fingerprint, status, last_heartbeat, ...member }) => [
        ...[name, address, role, fingerprint, status],
        presenceText(member),
        last_heartbeat === null ? "never" : last_heartbeat.replace(/\.\d+Z$/, "Z"),
      ]),
  };
}
