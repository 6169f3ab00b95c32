// The mesh encrypts in JavaScript and would measure the processor, so a link is measured over a plain TCP connection.
// The sender writes the token, then single bytes that are echoed, then a stream. The receiver answers with its rate.
import { randomUUID } from "node:crypto";
import { on, once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { listenInCephRange } from "#process/free-port.ts";
import type { LinkFigures, LinkListener } from "./contract.ts";
import { median } from "./figures.ts";

const roundTrips = 20;
const streamMs = 1_000;
const lifetimeMs = 15_000;

/** Accepts connections until one measurement has ended, or for 15 s. Throws PORT_IN_USE. */
export async function listenForMeasurement(address: string): Promise<LinkListener> {
  const token = randomUUID();
  const abort = new AbortController();
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    abort.signal.addEventListener("abort", () => socket.destroy(), { once: true });
    receive(socket, token, () => abort.abort());
  });
  server.maxConnections = 4;
  const port = await listenInCephRange(server, address);
  const timer = setTimeout(() => abort.abort(), lifetimeMs).unref();
  abort.signal.addEventListener("abort", () => {
    clearTimeout(timer);
    server.close();
  });
  server.on("error", () => abort.abort()).unref();
  return { address, port, token };
}

function receive(socket: Socket, token: string, onDone: () => void): void {
  let greeting = "";
  let echoes = 0;
  let firstAt: number | null = null;
  let bytes = 0;
  socket.on("error", () => socket.destroy());
  socket.on("data", (chunk: Buffer) => {
    if (greeting !== token) {
      greeting += chunk.toString("latin1", 0, token.length + 1);
      if (greeting === token) socket.once("close", onDone).write(".");
      else if (!token.startsWith(greeting)) socket.destroy();
    } else if (echoes < roundTrips) {
      echoes += 1;
      socket.write(".");
    } else if (firstAt === null) firstAt = performance.now();
    else bytes += chunk.length;
  });
  socket.on("end", () =>
    socket.end(firstAt === null ? "" : `${(bytes * 1000) / (performance.now() - firstAt)}\n`),
  );
}

/** Throws PEER_UNREACHABLE. */
export async function measureLink(
  { address, port, token }: LinkListener,
  stop: AbortSignal,
): Promise<LinkFigures> {
  const signal = AbortSignal.any([stop, AbortSignal.timeout(lifetimeMs)]);
  const socket = connect({ host: address, port, noDelay: true });
  const replies = on(socket, "data", { signal, close: ["close"] });
  const nextReply = async (): Promise<string> => {
    const { done, value } = await replies.next();
    if (done) throw new Error("the connection was closed");
    return String(value[0]);
  };
  try {
    socket.write(token);
    await nextReply();
    const times: number[] = [];
    while (times.length < roundTrips) {
      const begin = performance.now();
      socket.write(".");
      await nextReply();
      times.push(performance.now() - begin);
    }
    const block = Buffer.alloc(256 * 1024, 1);
    for (const end = performance.now() + streamMs; performance.now() < end;) {
      // A socket that takes every write at once would otherwise keep the daemon from all its other work.
      await (socket.write(block) ? new Promise(setImmediate) : once(socket, "drain", { signal }));
    }
    socket.end();
    let rate = "";
    while (!rate.endsWith("\n")) rate += await nextReply();
    return { latencyMs: median(times), bytesPerSecond: Math.round(Number(rate)) || 0 };
  } catch (cause) {
    const reason = signal.aborted ? "it timed out" : messageOf(cause);
    throw new MicrocephError(
      "PEER_UNREACHABLE",
      `the connection to ${address}, port ${port}, failed: ${reason}`,
      { cause },
    );
  } finally {
    socket.on("error", () => undefined).destroy();
  }
}
