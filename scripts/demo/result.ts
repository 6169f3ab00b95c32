import { join } from "node:path";

/** What demo.ts hands to open-page.ts. */
export interface DemoResult {
  readonly lab: string;
  /** The host whose web page the link opens. */
  readonly node: string;
  /** The sign-in link, with an address in the lab's network. */
  readonly link: string;
  /** Another host than `node`; null if there is none. */
  readonly spare: string | null;
  /** How long the demo took, as text. */
  readonly total: string;
}

export const relayScript: string = join(import.meta.dirname, "relay.ts");

/** The last lines of the demo. @param port the port on this machine that leads to the web page */
export function closingText({ lab, node, link, spare, total }: DemoResult, port: number): string {
  const command = (verb: string): string => `npm run -s lab -- ${verb}${lab === "0" ? "" : ` --name ${lab}`}`;
  return [
    `The demo took ${total}, and the cluster keeps running. Open its web page:`,
    "",
    `  https://localhost:${port}/${new URL(link).hash}`,
    "",
    "The link works once, within 10 minutes. Your browser will warn about the",
    "certificate, because the cluster has issued it.",
    "",
    `  open a shell     ${command(`shell ${node}`)}`,
    ...(spare === null ? [] : [`  pull a cable     ${command(`cut ${spare}`)}`]),
    `  more commands    npm run -s lab -- help`,
    `  stop everything  ${command("down")}`,
  ].join("\n");
}
