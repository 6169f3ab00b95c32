import { type CliCommand, command } from "#cli/command.ts";

export const commands: CliCommand[] = [
  command("cluster bootstrap-ceph", "Start Ceph in a cluster that was created with --defer-ceph")
    .option("--target <node>", "member that runs the first monitor (default: this node)")
    .option("--mon-ip <address>", "address of that member for the first monitor")
    .option("--public-network <cidr>", "subnet that Ceph clients use; separate several subnets with commas")
    .option("--cluster-network <cidr>", "subnet for replication traffic between OSDs")
    .option("--availability-zone <zone>", "availability zone of that member")
    .option("--v2-only", "use only version 2 of Ceph's messenger protocol (port 3300)")
    .option(
      "--default-cipher <type>",
      "type of Ceph's keys: aes256k (default), or the weaker aes for clients with Linux before 7.0",
    )
    // MicroCeph needs this flag to resume a bootstrap, which resumes automatically here.
    .microcephFlag("--force")
    .run(async ({ client, printResult }, options) => {
      const job = await client.bootstrapCeph({
        mon_ip: options.monIp,
        public_network: options.publicNetwork,
        cluster_network: options.clusterNetwork,
        availability_zone: options.availabilityZone,
        v2_only: options.v2Only,
        default_cipher: options.defaultCipher,
      });
      await printResult(job, () => "Ceph is bootstrapped. Next: microceph disk add …, microceph status\n");
    }),
];
