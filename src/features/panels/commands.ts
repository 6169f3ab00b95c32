import type { Command } from "commander";
import type { CliIo } from "../../cli/io.ts";
import { portNumber } from "../../cli/option-values.ts";
import { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import {
  type CertificateOptions,
  certificateOption,
  keyOption,
  pairOf,
} from "../services/certificate-options.ts";
import type { PanelReport } from "./contract.ts";

interface DashboardOptions extends CertificateOptions {
  readonly sslPort?: number;
  readonly newPassword?: true;
}

/** `microceph enable dashboard` and `prometheus` */
export function enablePanels(enable: Command, io: CliIo): void {
  enable
    .command("dashboard")
    .description("Ceph's dashboard, with TLS and a user, on whichever manager is active")
    .option(
      "--ssl-port <port>",
      "where managers listen (8443, or as before); the ingress: the next one",
      panelPort,
    )
    .option(...certificateOption)
    .option(...keyOption)
    .option("--new-password", "give the user admin another password, and show it")
    .action(async (options: DashboardOptions, command: Command) => {
      const session = new Session(io, command);
      const { sslPort, newPassword: new_password = false } = options;
      const report = await session.client.enableDashboard({
        ...{ new_password, ...(await pairOf(options)) },
        ...(sslPort === undefined ? {} : { ssl_port: sslPort }),
      });
      await session.print(report, panelText);
    });

  enable
    .command("prometheus")
    .description("Ceph's metrics for Prometheus, on whichever manager is active")
    .option(
      "--port <port>",
      "where managers listen (9283, or as before); the ingress: the next one",
      panelPort,
    )
    .action(async ({ port }: { readonly port?: number }, command: Command) => {
      const session = new Session(io, command);
      await session.print(
        await session.client.enablePrometheus(port === undefined ? {} : { port }),
        panelText,
      );
    });
}

/** `microceph disable dashboard` and `prometheus` */
export function disablePanels(disable: Command, io: CliIo): void {
  for (const [panel, call] of [
    ["dashboard", "disableDashboard"],
    ["prometheus", "disablePrometheus"],
  ] as const) {
    disable
      .command(panel)
      .description(
        panel === "dashboard"
          ? "Stop Ceph's dashboard; its users and settings stay"
          : "Stop serving Ceph's metrics",
      )
      .action(async (_options: object, command: Command) => {
        const session = new Session(io, command);
        await session.print(await session.client[call](), () => `${panel} is disabled.\n`);
      });
  }
}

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
