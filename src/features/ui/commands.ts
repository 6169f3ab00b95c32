import { type CliCommand, command } from "../../cli/command.ts";
import { portNumber } from "../../cli/option-values.ts";
import { line } from "../../cli/render/words.ts";
import { certificateOption, keyOption, pairOf } from "../services/certificate-options.ts";
import type { PageLinks } from "./contract.ts";

export const commands: CliCommand[] = [
  command("ui", "Serve the cluster's web page, and print a link that logs in once")
    .option("--port <port>", "where every member listens (7445, or as before)", portNumber)
    .option(...certificateOption)
    .option(...keyOption)
    .option("--target <node>", "the member that the link, and the certificate, are for")
    .run(async ({ client, print }, options) => {
      const request = { port: options.port, ...(await pairOf(options)) };
      await print(client.openPage(request), linksText);
    }),

  command("disable ui", "Stop serving the web page on all members, and log everybody out").run(
    ({ client, print }) => print(client.closePage(), () => "The web page is disabled.\n"),
  ),
];

function linksText({ links, certificates }: PageLinks): string {
  return [
    `Open ${links.length === 1 ? "this link" : "one of these links"} within ten minutes; it logs in once:`,
    ...links.map((link) => `  ${link}`),
    "If the browser warns of the certificate, compare its SHA-256 fingerprint:",
    ...certificates.map(({ node, sha256 }) => `  ${node}  ${sha256}`),
  ]
    .map(line)
    .join("");
}
