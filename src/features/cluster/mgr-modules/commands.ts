import { certificateOption, keyOption, pairOf } from "#cli/certificate-options.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { portNumber } from "#cli/option-values.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { ModuleReport } from "./contract.ts";

export const commands: CliCommand[] = [
  command("enable dashboard", "Enable the Ceph dashboard on the active manager, with TLS and an admin user")
    .option(
      "--ssl-port <port>",
      "HTTPS port of the dashboard on the managers; on the virtual IP, the dashboard uses this port plus 1 (default: the current port, or 8443 if none is set)",
      modulePort,
    )
    .option(...certificateOption)
    .option(...keyOption)
    .option("--new-password", "generate and show a new password for the user admin")
    .run(async ({ client, io, print }, { sslPort, newPassword, ...files }) => {
      const request = { ssl_port: sslPort, new_password: newPassword, ...(await pairOf(io, files)) };
      await print(client.enableDashboard(request), moduleText);
    }),

  command("enable prometheus", "Export Ceph's metrics for Prometheus from the active manager")
    .option(
      "--port <port>",
      "port for the metrics on the managers; on the virtual IP, the metrics use this port plus 1 (default: the current port, or 9283 if none is set)",
      modulePort,
    )
    .run(({ client, print }, { port }) => print(client.enablePrometheus({ port }), moduleText)),

  command("disable dashboard", "Disable the Ceph dashboard; its users and settings are kept").run(
    ({ client, print }) => print(client.disableDashboard(), () => "dashboard is disabled.\n"),
  ),

  command("disable prometheus", "Stop serving Ceph's metrics").run(({ client, print }) =>
    print(client.disablePrometheus(), () => "prometheus is disabled.\n"),
  ),
];

/** Of the two the ingress has the next one. */
function modulePort(text: string): number {
  const port = portNumber(text);
  if (port >= 1024 && port < 65_535) return port;
  throw new MicrocephError("USAGE", `the port must be from 1024 to 65534, not ${port}`);
}

function moduleText({ urls, user, password }: ModuleReport): string {
  const login =
    password === null
      ? user === null
        ? ""
        : `User: ${user} (the password is unchanged; --new-password generates a new one)\n`
      : `User: ${user}\nPassword: ${password}\nSave the password now. It is not shown again.\n`;
  return `${urls.join("\n")}\n${login}`;
}
