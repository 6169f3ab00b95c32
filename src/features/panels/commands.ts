import { type CliCommand, command } from "../../cli/command.ts";
import { portNumber } from "../../cli/option-values.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { certificateOption, keyOption, pairOf } from "../services/certificate-options.ts";
import type { PanelReport } from "./contract.ts";

export const commands: CliCommand[] = [
  command("enable dashboard", "Ceph's dashboard, with TLS and a user, on whichever manager is active")
    .option(
      "--ssl-port <port>",
      "where managers listen (8443, or as before); the ingress: the next one",
      panelPort,
    )
    .option(...certificateOption)
    .option(...keyOption)
    .option("--new-password", "give the user admin another password, and show it")
    .run(async ({ client, print }, { sslPort, newPassword, ...files }) => {
      const request = { ssl_port: sslPort, new_password: newPassword, ...(await pairOf(files)) };
      await print(client.enableDashboard(request), panelText);
    }),

  command("enable prometheus", "Ceph's metrics for Prometheus, on whichever manager is active")
    .option(
      "--port <port>",
      "where managers listen (9283, or as before); the ingress: the next one",
      panelPort,
    )
    .run(({ client, print }, { port }) => print(client.enablePrometheus({ port }), panelText)),

  command("disable dashboard", "Stop Ceph's dashboard; its users and settings stay").run(
    ({ client, print }) => print(client.disableDashboard(), () => "dashboard is disabled.\n"),
  ),

  command("disable prometheus", "Stop serving Ceph's metrics").run(({ client, print }) =>
    print(client.disablePrometheus(), () => "prometheus is disabled.\n"),
  ),
];

/** Of the two the ingress has the next one. */
function panelPort(text: string): number {
  const port = portNumber(text);
  if (port >= 1024 && port < 65_535) return port;
  throw new MicrocephError("USAGE", `it takes a port from 1024 to 65534, not ${port}`);
}

function panelText({ urls, user, password }: PanelReport): string {
  const login =
    password === null
      ? user === null
        ? ""
        : `User: ${user} (its password is what it was; --new-password makes another)\n`
      : `User: ${user}\nPassword: ${password}\nIt is shown only now.\n`;
  return `${urls.join("\n")}\n${login}`;
}
