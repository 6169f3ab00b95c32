import { type CliCommand, command } from "../../cli/command.ts";
import { borderedTable } from "../../cli/render/table.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { NetworksReply, NetworksShown } from "./contract.ts";

export const commands: CliCommand[] = [
  command("cluster network", "Ceph's public and cluster networks"),

  command("cluster network show", "Show the subnets, and each member's address in them").run(
    ({ client, print }) => print(client.networks(), networksText),
  ),

  command(
    "cluster network set",
    "Change Ceph's networks: ceph.conf is updated on all members, and OSDs restart in turn where they have to",
  )
    .option("--public <subnets>", "subnets (CIDR, comma list) of monitors, OSDs and clients")
    .option("--cluster <subnets>", "subnets for the OSDs among themselves; none: the public ones")
    .option("--skip-restart", "restart nothing; OSDs use another cluster network after their next start")
    .run(async ({ client, printResult }, { public: publicNetwork, cluster: among, skipRestart }) => {
      if (publicNetwork === undefined && among === undefined) {
        throw new MicrocephError("USAGE", "give --public, --cluster, or both");
      }
      const clusterNetwork = among === "none" ? null : among;
      const request = { publicNetwork, clusterNetwork, skip_restart: skipRestart };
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

function replyText({ publicNetwork, clusterNetwork, restarted, pending }: NetworksReply): string {
  const lines = [
    `Public network: ${publicNetwork}`,
    `Cluster network: ${clusterNetwork ?? "the public network"}`,
    ...(restarted.length === 0 ? [] : [`Restarted: ${restarted.join(", ")}.`]),
    ...(pending ? ["OSDs use it after their next start: microceph cluster upgrade run --all"] : []),
  ];
  return `${lines.join("\n")}\n`;
}
