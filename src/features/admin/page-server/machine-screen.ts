import { renderUnicodeCompact } from "uqr";
import type { ApiClient } from "#api/client.ts";
import { printableData } from "#cli/render/sanitize.ts";
import type { Session } from "#cli/session.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { lastTokenJoin, requestOfLine } from "#features/lifecycle/members/pasted-line.ts";
import { ownArchitecture } from "#version/architecture.ts";
import { verdictOf } from "./sentences.ts";

const redrawIntervalMs = 15_000;
const clearScreen = "\u001b[H\u001b[2J";

interface View {
  readonly lines: readonly string[];
  /** The clusters that can be joined, in the order of their numbers. */
  readonly clusters: readonly { readonly id: string; readonly name: string }[];
}

/** What the last typed line has led to. */
interface Outcome {
  readonly text: string;
  readonly isFailure?: true;
}

/** Keeps this machine's name, health and setup link on the screen, until the input ends or Ctrl-C is pressed. */
export async function showConsole({ client, io }: Session): Promise<void> {
  let typed = io.ask("");
  let shown = "";
  let outcome: Outcome | undefined;
  while (!io.signal.aborted) {
    const { lines, clusters } = await viewOf(client, outcome).catch(
      (error: unknown): View => ({
        lines: [`Waiting for MicroCeph Mesh: ${messageOf(error)}`],
        clusters: [],
      }),
    );
    const text = `${printableData(lines).join("\n")}\n`;
    // Drawing also erases what somebody is typing.
    if (text !== shown) io.stdout.write(`${io.stdout.isTTY ? clearScreen : ""}${text}`);
    shown = text;
    const answer = await Promise.race([typed, io.pause(redrawIntervalMs)]);
    if (answer === null) return;
    if (answer === undefined) continue;
    [typed, shown] = [io.ask(""), ""];
    outcome = await follow(client, answer.trim(), clusters).catch((error: unknown) => ({
      text: `Cannot join: ${messageOf(error)}`,
      isFailure: true,
    }));
  }
}

/** Acts on the number of a cluster, or on the line from `cluster add`. */
async function follow(
  client: ApiClient,
  answer: string,
  clusters: View["clusters"],
): Promise<Outcome | undefined> {
  const chosen = clusters.find((_, index) => answer === `${index + 1}`);
  if (chosen !== undefined) {
    const { state } = await client.join({ cluster: chosen.id });
    return state === "member"
      ? undefined
      : { text: `This machine joins ${chosen.name} as soon as that cluster admits it.` };
  }
  if (answer.includes("microceph")) await client.joinByToken(requestOfLine(answer, ownArchitecture));
  return undefined;
}

async function viewOf(client: ApiClient, outcome: Outcome | undefined): Promise<View> {
  const [status, { fingerprints }, { address, isClusterChosen, page, link }] = await Promise.all([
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
  const job = isMember ? undefined : await lastTokenJoin(client);
  const lines = [
    `MicroCeph Mesh on ${status.self.name}, at the address ${address}`,
    "",
    verdictOf(status).sentence,
    ...fingerprints.map(({ cluster, words }, index) =>
      isMember
        ? `Four words: ${words}`
        : `Join ${cluster.name}: type ${index + 1} and press Enter. Approve these words on its page: ${words}`,
    ),
    ...(isMember && !isClusterChosen
      ? [
          `If ${status.cluster?.name} is your cluster, and may erase or import old disks of this machine, type 1 and press Enter.`,
        ]
      : []),
    ...(job === undefined ? [] : [job.error ? `Cannot join: ${job.error.message}` : `Joining: ${job.step}`]),
    outcome !== undefined && (outcome.isFailure || !isMember) ? outcome.text : "",
    ...(link === null
      ? []
      : ["To begin, open this link:", link, ...renderUnicodeCompact(link, { border: 2 }).split("\n")]),
    ...(link === null && page !== null ? [`Sign in at ${page}`] : []),
  ];
  return { lines, clusters: fingerprints.map(({ cluster }) => cluster) };
}
