import { type CliCommand, command } from "#cli/command.ts";
import { borderedTable } from "#cli/render/table.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { NetworksReply, NetworksShown } from "./contract.ts";

export const commands: CliCommand[] = [
  command("cluster network", "Show or change Ceph's public and cluster networks"),

  command("cluster network show", "Show the subnets, and each member's address in them").run(
    ({ client, print }) => print(client.networks(), networksText),
  ),

  command(
    "cluster network set",
    "Change Ceph's networks: update ceph.conf on all members, and restart the OSDs one after another if needed",
  )
    .option("--public <subnets>", "comma-separated subnets (CIDR) for monitors, OSDs and clients")
    .option(
      "--cluster <subnets>",
      'comma-separated subnets (CIDR) for traffic between OSDs, or "none" to use the public network',
    )
    .option(
      "--skip-restart",
      "do not restart OSDs; they use the new cluster network after their next restart",
    )
    .option(
      "--move",
      "move Ceph to the hosts' addresses in the new public network; this interrupts all storage",
    )
    .run(async ({ client, printResult }, { public: publicNetwork, cluster: among, skipRestart, move }) => {
      if (move && publicNetwork === undefined) throw new MicrocephError("USAGE", "--move requires --public");
      if (publicNetwork === undefined && among === undefined) {
        throw new MicrocephError("USAGE", "specify --public, --cluster, or both");
      }
      const clusterNetwork = among === "none" ? null : among;
      const request = { publicNetwork, clusterNetwork, skip_restart: skipRestart, ...(move && { move }) };
      await printResult(client.changeNetworks(request), replyText);
    }),
];

function networksText({ publicNetwork, clusterNetwork, members }: NetworksShown): string {
  const table = borderedTable(
    ["NODE", "PUBLIC", "CLUSTER"],
    members.map(({ node, public: at, cluster }) => [node, at ?? "none", cluster ?? "none"]),
  );
  return `Public network: ${publicNetwork}\nCluster network: ${clusterNetwork ?? "the public network"}\n${table}`;
}

function replyText({
  publicNetwork,
  clusterNetwork,
  restarted,
  pending,
  moved,
  warnings = [],
}: NetworksReply): string {
  const lines = [
    `Public network: ${publicNetwork}`,
    `Cluster network: ${clusterNetwork ?? "the public network"}`,
    ...(restarted.length === 0 ? [] : [`Restarted: ${restarted.join(", ")}.`]),
    ...(moved
      ? [
          "The monitors have moved.",
          ...warnings.map((problem) => `Warning: ${problem}. Check \`microceph status\`.`),
          "Clients outside the cluster need the new monitor addresses: run `microceph connect` again for each client.",
        ]
      : []),
    ...(pending
      ? [
          "The OSDs use the new network after their next restart. To restart them now, run: microceph cluster upgrade run --all",
        ]
      : []),
  ];
  return `${lines.join("\n")}\n`;
}
