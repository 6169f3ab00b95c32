import { type CliCommand, command } from "#cli/command.ts";
import { portNumber } from "#cli/option-values.ts";
import {
  changeService,
  countOption,
  disableCommand,
  disableDescription,
  placementOf,
  type ServiceView,
  targetOption,
  waitOption,
  zoneOption,
} from "#cli/service-commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

const view: ServiceView = { read: (client) => client.nfs(), none: "No NFS gateway configured." };

export const serviceCommands: CliCommand[] = [
  command("enable nfs", "Enable NFS gateways for the file systems")
    .requiredOption(
      "--cluster-id <name>",
      "a name of your choice for the NFS cluster; a host can run the gateway of only one NFS cluster",
    )
    .option(
      "--bind-address <address>",
      "address that the gateway binds to on the member given with --target, or on this node (default: the current address, or all addresses if none is set)",
    )
    .option(
      "--bind-port <port>",
      "port that the gateways listen on; with --target, only those members (default: the current port, or 2049 if none is set)",
      portNumber,
    )
    .option(
      "--v4-min-version <n>",
      "lowest accepted NFSv4 minor version: 0, 1 or 2; the same for all gateways of an NFS cluster (default: the current version, or 1 if none is set)",
      minorVersion,
    )
    .option(
      "--follow-vip",
      "run a single gateway on whichever member holds the virtual IP; cannot be combined with --target or --count",
    )
    .preset(...targetOption())
    .option(...countOption)
    .option(...zoneOption)
    .preset(...waitOption("the service is running"))
    .run(
      changeService(view, (client, options) =>
        client.enableNfs({
          ...placementOf(options),
          cluster_id: options.clusterId,
          follow_vip: options.followVip,
          bind_address: options.bindAddress,
          bind_port: options.bindPort || undefined,
          v4_min_version: options.v4MinVersion,
        }),
      ),
    ),

  disableCommand(
    command("disable nfs", disableDescription("NFS gateways", "exports are kept")).option(
      "--cluster-id <name>",
      "ID of the NFS cluster",
    ),
    view,
    (client, request, { clusterId }) => client.disableNfs({ ...request, cluster_id: clusterId }),
  ),
];

function minorVersion(text: string): number {
  if (/^[0-2]$/.test(text)) return Number(text);
  throw new MicrocephError("USAGE", `--v4-min-version takes 0, 1 or 2, not "${text.slice(0, 40)}"`);
}
