import type { Command } from "commander";
import type { CliIo } from "../../cli/io.ts";
import { Session } from "../../cli/session.ts";
import type { BootstrapOptions } from "../members/commands.ts";

/** `microceph cluster bootstrap-ceph` */
export function addBootstrapCephCommand(cluster: Command, io: CliIo): void {
  cluster
    .command("bootstrap-ceph")
    .description("Bootstrap the Ceph of a cluster that was founded with --defer-ceph")
    .option("--target <node>", "member that gets the first monitor (this one)")
    .option("--mon-ip <address>", "its address for the monitor")
    .option("--public-network <cidr>", "network of Ceph's clients; others between commas")
    .option("--cluster-network <cidr>", "network between the OSDs")
    .option("--availability-zone <zone>", "zone of that member")
    .option("--v2-only", "daemons speak the second messenger protocol alone (port 3300)")
    .option("--force", "has no effect: an interrupted bootstrap goes on by itself")
    .action(async (options: BootstrapOptions, command: Command) => {
      const session = new Session(io, command);
      const job = await session.client.bootstrapCeph({
        mon_ip: options.monIp,
        public_network: options.publicNetwork,
        cluster_network: options.clusterNetwork,
        availability_zone: options.availabilityZone,
        v2_only: options.v2Only,
      });
      const { result } = await session.finish(job);
      await session.print(
        result,
        () => "Ceph is bootstrapped. Next: microceph disk add …, microceph status\n",
      );
    });
}
