import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Message } from "#features/monitoring/alerts/message.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

const fixtures = join(import.meta.dirname, "../fixtures");

export interface Receiver<Seen> extends Disposable {
  readonly process: ChildProcess;
  readonly port: number;
  /** Grows as the server receives messages. */
  readonly seen: readonly Seen[];
}

export type Mail = Partial<Record<"login" | "subject" | "text", string>>;
/** A heartbeat has only a path. */
export type WebhookRequest = Partial<Message> & { readonly path: string };

/** Returns the directory into which Debian's ntfy and aiosmtpd are unpacked. */
export async function unpackAlertServers(): Promise<string> {
  return (await run("sh", [join(checkout, "scripts/lab/alert-servers.sh")], minutes(8))).trim();
}

/** The command prefix that runs a program in a host's network. The program survives a `kill` of the host. */
export function inNetworkOf(lab: Lab, node: string): string[] {
  return ["nsenter", "--target", String(lab.hosts.node(node).holder), "--net"];
}

/** See fixtures/smtp-server.py for the arguments. */
export async function smtpServer(
  args: readonly string[],
  prefix: readonly string[] = [],
): Promise<Receiver<Mail>> {
  const modules = `PYTHONPATH=${join(await unpackAlertServers(), "usr/lib/python3/dist-packages")}`;
  return start([...prefix, "env", modules, "python3", "-B", join(fixtures, "smtp-server.py"), ...args]);
}

/** An HTTP server at the address of a lab host. */
export function webhookServer(lab: Lab, node: string): Promise<Receiver<WebhookRequest> & { url: string }> {
  const [address = ""] = lab.hosts.node(node).record.address.split("/");
  return webhookServerAt(address, inNetworkOf(lab, node));
}

/** An HTTP server at an address of the network that the command `prefix` enters. */
export async function webhookServerAt(
  address: string,
  prefix: readonly string[],
): Promise<Receiver<WebhookRequest> & { url: string }> {
  const command = [...prefix, process.execPath, join(fixtures, "webhook-server.ts"), address];
  const server = await start<WebhookRequest>(command);
  return { ...server, url: `http://${address}:${server.port}` };
}

async function start<Seen>([program = "", ...args]: readonly string[]): Promise<Receiver<Seen>> {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] });
  const lines = createInterface({ input: child.stdout });
  const [first] = await once(lines, "line", { signal: AbortSignal.timeout(60_000) });
  const seen: Seen[] = [];
  lines.on("line", (line) => seen.push(JSON.parse(line)));
  return {
    process: child,
    port: JSON.parse(first).port,
    seen,
    [Symbol.dispose]: () => void child.kill("SIGKILL"),
  };
}
