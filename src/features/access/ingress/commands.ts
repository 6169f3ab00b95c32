import type { ApiClient } from "#api/client.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { collect, portNumber } from "#cli/option-values.ts";
import {
  changeService,
  disableCommand,
  disableDescription,
  placementOf,
  type ServiceView,
  targetOption,
  waitOption,
  wholeNumber,
  zoneOption,
} from "#cli/service-commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

const fronted = ["rgw", "nfs", "dashboard"] as const;
type Fronted = (typeof fronted)[number];

const view: ServiceView = { read: (client) => client.ingress(), none: "No ingress configured." };

export const commands: CliCommand[] = [
  command(
    "enable ingress",
    "Enable a virtual IP in front of the gateways, with failover (haproxy and keepalived)",
  )
    .option(
      "--vip <address>",
      "the virtual IP: 'dhcp' to lease an address from the router; a fixed address such as 192.0.2.10 or 192.0.2.10/24; or 'auto', which takes an unused fixed address if no router answers (default: the current virtual IP)",
    )
    .preset(
      ...targetOption("member that is allowed to hold the virtual IP; repeat the option for each member"),
    )
    .option(
      "--count <n>",
      "number of members that can hold the virtual IP (default: 3 if that many are suitable, and more if some cannot serve)",
      wholeNumber,
    )
    .option(...zoneOption)
    .option(
      "--port <port>",
      "HTTP port on the virtual IP (default: the current port, or 80 if none is set)",
      portNumber,
    )
    .option(
      "--ssl-port <port>",
      "HTTPS port on the virtual IP (default: the current port, or 443 if none is set)",
      portNumber,
    )
    .option(
      "--nfs-port <port>",
      "NFS port on the virtual IP (default: the current port, or 2049 if none is set)",
      portNumber,
    )
    .option(
      "--service <service>",
      "service to offer at the virtual IP: rgw, nfs or dashboard; repeatable (default: the current services, or rgw and dashboard if none are set)",
      frontedServices,
    )
    .preset(...waitOption("the service is running"))
    .run(
      changeService(view, (client, options) =>
        client.enableIngress({
          ...placementOf(options),
          port: options.port || undefined,
          ssl_port: options.sslPort || undefined,
          vip: options.vip,
          services: options.service && [...new Set(options.service)],
          nfs_port: options.nfsPort || undefined,
        }),
      ),
    ),

  disableCommand(
    command("disable ingress", disableDescription("the ingress (virtual IP)")),
    { ...view, consequence: sharesWarning },
    (client, request) => client.disableIngress(request),
  ),
];

async function sharesWarning(client: ApiClient): Promise<string> {
  if ((await client.shares()).length === 0) return "";
  return "the shares no longer answer at the virtual IP, and do not survive the loss of their host. `microceph share show NAME` shows their new address. To undo this, run: microceph enable ingress --vip auto";
}

function frontedServices(text: string, before: readonly Fronted[] = []): Fronted[] {
  return collect(text, before).map((name) => {
    const service = fronted.find((one) => one === name);
    if (service !== undefined) return service;
    throw new MicrocephError("USAGE", `--service takes ${fronted.join(", ")}, not "${name.slice(0, 40)}"`);
  });
}
