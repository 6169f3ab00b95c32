import { type CliCommand, command } from "#cli/command.ts";
import { line, warningLines } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { hostPort } from "#ids/host-port.ts";
import type { NameReport } from "./contract.ts";

/** Probing takes a second, and about three seconds for each name that is taken. */
const polling = { intervalMs: 250, attempts: 60 };

export const commands: CliCommand[] = [
  command("name", "Manage the cluster's name on the local network"),

  command("name show", "Show the cluster's name, and the services that are announced under it").run(
    ({ client, print }) => print(client.lanName(), reportText),
  ),

  command("name set", "Announce the cluster and its services on the local network")
    .argument("[name]", "the name on the local network, without .local (default: the current name)")
    .option(
      "--domain <name>",
      "DNS name that you have set up for the cluster, or 'none' to remove the name. With a DNS name, S3 also accepts host names of the form BUCKET.DOMAIN. Changing the DNS name restarts the S3 gateways one at a time",
    )
    .option(
      "--skip-restart",
      "do not restart the S3 gateways; each gateway then accepts the new names only after its next restart",
    )
    .run(async (session, name, { domain, skipRestart }) => {
      const request = { name, domain: domain === "none" ? null : domain, skip_restart: skipRestart };
      const { job } = await session.client.setLanName(request);
      if (job !== null) await session.finish(job);
      await session.print(whenProbed(session), reportText);
    }),

  command("disable name", "Stop announcing the cluster's name and services").run(({ client, print }) =>
    print(client.disableLanName(), reportText),
  ),
];

async function whenProbed({ client, io }: Session): Promise<NameReport> {
  for (let attempt = 1; ; attempt++) {
    await io.pause(polling.intervalMs);
    const report = await client.lanName();
    if (report.state !== "pending" || attempt === polling.attempts || io.signal.aborted) return report;
  }
}

function reportText(report: NameReport): string {
  const { name, address, domain, services, windows } = report;
  const fields: (readonly [string, string])[] = [["Name:", `${name} (${stateText(report)})`]];
  if (address !== null)
    fields.push(["Address:", `${address}${report.virtual_ip ? " (the virtual IP)" : ""}`]);
  if (domain !== null) fields.push(["Domain:", domain]);
  for (const [index, service] of services.entries()) {
    const where = hostPort(service.address, service.port);
    fields.push([
      index === 0 ? "Services:" : "",
      `${service.type.padEnd(12)} ${where} ${service.suffix ?? ""}`,
    ]);
  }
  if (windows) fields.push(["Windows:", "announced by WS-Discovery"]);
  return (
    fields.map(([title, text]) => line(`${title.padEnd(10)} ${text}`.trimEnd())).join("") +
    warningLines(report.warnings)
  );
}

function stateText({ state, announcer }: NameReport): string {
  switch (state) {
    case "off":
      return "not announced; to announce it, run: microceph name set";
    case "announced":
      return `announced by ${announcer}`;
    case "unknown":
      return `${announcer} should announce the name, but does not answer`;
    case "pending":
      return announcer === null
        ? "not announced, because no online member has a LAN address in the public network"
        : `not announced yet: ${announcer} is still checking that the name is free, or cannot send multicast packets`;
  }
}
