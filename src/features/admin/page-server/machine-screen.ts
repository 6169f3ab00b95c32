import { renderUnicodeCompact } from "uqr";
import type { ApiClient } from "#api/client.ts";
import { printableData } from "#cli/render/sanitize.ts";
import type { Session } from "#cli/session.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { verdictOf } from "./sentences.ts";

const redrawIntervalMs = 15_000;
const clearScreen = "\u001b[H\u001b[2J";

interface View {
  readonly lines: readonly string[];
  /** The clusters that can be joined, in the order of their numbers. */
  readonly clusters: readonly { readonly id: string; readonly name: string }[];
}

/** Keeps this machine's name, health and setup link on the screen, until the input ends or Ctrl-C is pressed. */
export async function showConsole({ client, io }: Session): Promise<void> {
  let typed = io.ask("");
  let [shown, outcome] = ["", ""];
  while (!io.signal.aborted) {
    const { lines, clusters } = await viewOf(client).catch(
      (error: unknown): View => ({
        lines: [`Waiting for MicroCeph Mesh: ${messageOf(error)}`],
        clusters: [],
      }),
    );
    const text = `${printableData([...lines, ...(clusters.length > 0 ? [outcome] : [])]).join("\n")}\n`;
    // Drawing also erases what somebody is typing.
    if (text !== shown) io.stdout.write(`${io.stdout.isTTY ? clearScreen : ""}${text}`);
    shown = text;
    const answer = await Promise.race([typed, io.pause(redrawIntervalMs)]);
    if (answer === null) return;
    if (answer === undefined) continue;
    [typed, shown] = [io.ask(""), ""];
    const chosen = clusters.find((_, index) => answer.trim() === `${index + 1}`);
    if (chosen === undefined) continue;
    outcome = await client.join({ cluster: chosen.id }).then(
      () => `This machine joins ${chosen.name} as soon as that cluster admits it.`,
      (error: unknown) => `Cannot join ${chosen.name}: ${messageOf(error)}`,
    );
  }
}

async function viewOf(client: ApiClient): Promise<View> {
  const [status, { fingerprints }, { address, page, link }] = await Promise.all([
    client.status(),
    client.fingerprint(),
    client.pageAccess(),
  ]);
  if (address === "localhost" && status.cluster === null)
    return {
      lines: [`${status.self.name} has no network address. Check its cable, and the router's DHCP.`],
      clusters: [],
    };
  const isMember = status.self.state === "member";
  const lines = [
    `MicroCeph Mesh on ${status.self.name}, at the address ${address}`,
    "",
    verdictOf(status).sentence,
    ...fingerprints.map(({ cluster, words }, index) =>
      isMember
        ? `Four words: ${words}`
        : `Join ${cluster.name}: type ${index + 1} and press Enter. Approve these words on its page: ${words}`,
    ),
    "",
    ...(link === null
      ? []
      : ["To begin, open this link:", link, ...renderUnicodeCompact(link, { border: 2 }).split("\n")]),
    ...(link === null && page !== null ? [`Sign in at ${page}`] : []),
  ];
  return { lines, clusters: isMember ? [] : fingerprints.map(({ cluster }) => cluster) };
}
