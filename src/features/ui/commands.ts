import type { Command } from "commander";
import type { CliIo } from "../../cli/io.ts";
import { portNumber } from "../../cli/option-values.ts";
import { line } from "../../cli/render/words.ts";
import { Session } from "../../cli/session.ts";
import {
  type CertificateOptions,
  certificateOption,
  keyOption,
  pairOf,
} from "../services/certificate-options.ts";
import type { PageLinks } from "./contract.ts";

/** `microceph ui` */
export function addUiCommand(program: Command, io: CliIo): void {
  program
    .command("ui")
    .description("Serve the cluster's web page, and print a link that logs in once")
    .option("--port <port>", "where every member listens (7445, or as before)", portNumber)
    .option(...certificateOption)
    .option(...keyOption)
    .option("--target <node>", "the member that the link, and the certificate, are for")
    .action(async (options: CertificateOptions & { readonly port?: number }, command: Command) => {
      const session = new Session(io, command);
      const request = { port: options.port, ...(await pairOf(options)) };
      await session.print(await session.client.openPage(request), linksText);
    });
}

/** `microceph disable ui` */
export function disableUi(disable: Command, io: CliIo): void {
  disable
    .command("ui")
    .description("Stop serving the web page on all members, and log everybody out")
    .action(async (_options: object, command: Command) => {
      const session = new Session(io, command);
      await session.print(await session.client.closePage(), () => "The web page is disabled.\n");
    });
}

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
