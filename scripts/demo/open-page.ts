// Makes the demo's web page reachable on this machine's loopback address, and prints the link: open-page.ts RESULT_FILE
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { type AddressInfo, createServer, type Server } from "node:net";
import { join } from "node:path";
import { messageOf } from "#errors/microceph-error.ts";
import { checkout } from "../lab/layout.ts";
import { closingText, type DemoResult, relayScript } from "./result.ts";

const loopback = "127.0.0.1";

async function listen(port: number): Promise<Server> {
  const server = createServer().listen(port, loopback).unref();
  await once(server, "listening");
  return server;
}

/** Returns the port on this machine, which is the page's own port unless another program uses it. */
async function startRelay({ lab, node, link }: DemoResult): Promise<number> {
  const pagePort = new URL(link).port;
  const server = await listen(Number(pagePort)).catch(() => listen(0));
  const { port } = server.address() as AddressInfo;
  // The lab hides this machine's /usr, and has its own copy of Node on the PATH.
  const relay = ["setsid", "--fork", "node", relayScript, pagePort];
  const exec = [join(checkout, "scripts/lab.sh"), "exec", node, "--name", lab, "--", ...relay];
  // Node has no public way to read a server's file descriptor.
  const { fd } = (server as unknown as { _handle: { fd: number } })._handle;
  const child = spawn("sh", exec, { stdio: [fd, "ignore", "ignore"] });
  server.close();
  await once(child, "exit");
  return port;
}

async function checkPage(port: number): Promise<void> {
  // The cluster has issued its own certificate, and the request sends no secret.
  const options = { host: loopback, port, agent: false, rejectUnauthorized: false };
  const request = get({ ...options, signal: AbortSignal.timeout(60_000) });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  response.resume();
  if (response.statusCode !== 200) throw new Error(`the page answered ${response.statusCode}`);
}

try {
  const result = JSON.parse(readFileSync(process.argv[2] ?? "", "utf8")) as DemoResult;
  const port = await startRelay(result);
  await checkPage(port);
  console.log(`\n${closingText(result, port)}`);
} catch (error) {
  console.error(
    `\nError: the web page cannot be reached from this machine: ${messageOf(error)} [PROGRAM_FAILED]`,
  );
  process.exitCode = 1;
}
