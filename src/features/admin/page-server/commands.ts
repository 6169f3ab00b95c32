import { certificateOption, keyOption, pairOf } from "#cli/certificate-options.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { portNumber } from "#cli/option-values.ts";
import { line } from "#cli/render/words.ts";
import type { PageLinks } from "./contract.ts";

export const commands: CliCommand[] = [
  command("ui", "Enable the cluster's web page and print a one-time sign-in link")
    .option(
      "--port <port>",
      "port of the web page on every member (default: the current port, or 7445 if none is set)",
      portNumber,
    )
    .option(...certificateOption)
    .option(...keyOption)
    .option(
      "--target <node>",
      "member whose address the link uses; with --ssl-certificate, also the member that gets the certificate",
    )
    .run(async ({ client, io, print }, options) => {
      const request = { port: options.port, ...(await pairOf(io, options)) };
      await print(client.openPage(request), linksText);
    }),

  command(
    "console",
    "Keep this machine's name, address and health on the screen, and offer to join a cluster",
  ).run(async (session) => (await import("./machine-screen.ts")).showConsole(session)),

  command("disable ui", "Disable the web page on all members and end all sessions").run(({ client, print }) =>
    print(client.closePage(), () => "The web page is disabled.\n"),
  ),
];

function linksText({ links, certificates }: PageLinks): string {
  return [
    `Open ${links.length === 1 ? "this link" : "one of these links"} to sign in. A link works once and expires after 10 minutes:`,
    ...links.map((link) => `  ${link}`),
    "If the browser warns about the certificate, compare its SHA-256 fingerprint:",
    ...certificates.map(({ node, sha256 }) => `  ${node}  ${sha256}`),
  ]
    .map(line)
    .join("");
}
