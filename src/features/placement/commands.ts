import { type CliCommand, command } from "../../cli/command.ts";

export const commands: CliCommand[] = [
  command("cluster bootstrap-ceph", "Bootstrap the Ceph of a cluster that was founded with --defer-ceph")
    .option("--target <node>", "member that gets the first monitor (this one)")
    .option("--mon-ip <address>", "its address for the monitor")
    .option("--public-network <cidr>", "network of Ceph's clients; others between commas")
    .option("--cluster-network <cidr>", "network between the OSDs")
    .option("--availability-zone <zone>", "zone of that member")
    .option("--v2-only", "daemons speak the second messenger protocol alone (port 3300)")
    .option("--force", "has no effect: an interrupted bootstrap goes on by itself")
    .run(async ({ client, printResult }, options) => {
      const job = await client.bootstrapCeph({
        mon_ip: options.monIp,
        public_network: options.publicNetwork,
        cluster_network: options.clusterNetwork,
        availability_zone: options.availabilityZone,
        v2_only: options.v2Only,
      });
      await printResult(job, () => "Ceph is bootstrapped. Next: microceph disk add …, microceph status\n");
    }),
];
