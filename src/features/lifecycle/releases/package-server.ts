import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import { hostPort } from "#ids/host-port.ts";
import type { Resident } from "#node/node-context.ts";
import { listenInCephRange } from "#process/free-port.ts";
import { oneAtATime } from "#process/one-at-a-time.ts";
import { originAt } from "./origins.ts";

export interface ServedPackage {
  readonly sha256: string;
  readonly size: number;
  /** The path or URL from which this member reads the file. */
  readonly location: string;
}

/** The limit for all connections together, which is 4% of a gigabit link. */
export const bytesPerSecond = 5 * 2 ** 20;
const maxConnections = 16;
const idleMs = 60_000;
/** The DSCP class CS1, which switches and queues treat as background traffic. */
const backgroundTraffic = 0x20;

/** Serves packages to new hosts for a limited time. Nothing is stored, so a restart of the daemon ends the offer. */
export class PackageServer implements Resident {
  /** By the path of their URL. */
  readonly #packages = new Map<string, ServedPackage>();
  readonly #inOrder = oneAtATime();
  #listener: { readonly server: Server; readonly address: string; readonly port: number } | null = null;
  #expiry: NodeJS.Timeout | undefined;
  /** When the rate limit allows the next chunk, on the monotonic clock. */
  #nextChunkAt = 0;

  /** Starts or extends the offer, and returns the server's URL. Throws PORT_IN_USE. */
  offer(address: string, packages: readonly ServedPackage[], lifetimeMs: number): Promise<string> {
    return this.#inOrder(async () => {
      if (this.#listener?.address !== address) {
        this.#close();
        const server = createServer((request, response) => void this.#answer(request, response));
        server.maxConnections = maxConnections;
        server.setTimeout(idleMs);
        this.#listener = { server, address, port: await listenInCephRange(server, address) };
        server.on("error", () => this.#close());
      }
      for (const one of packages) this.#packages.set(`/${one.sha256}.deb`, one);
      clearTimeout(this.#expiry);
      this.#expiry = setTimeout(() => void this.stop(), lifetimeMs);
      return `http://${hostPort(address, this.#listener.port)}`;
    });
  }

  async follow(): Promise<void> {}

  stop(): Promise<void> {
    return this.#inOrder(async () => this.#close());
  }

  #close(): void {
    clearTimeout(this.#expiry);
    this.#packages.clear();
    this.#listener?.server.close().closeAllConnections();
    this.#listener = null;
  }

  async #answer({ method, url = "", socket }: IncomingMessage, response: ServerResponse): Promise<void> {
    // One request for each connection, so that the limit on connections also bounds the open files.
    const file = method === "GET" && response.socket !== null ? this.#packages.get(url) : undefined;
    response.setHeader("connection", "close");
    if (file === undefined) return void response.writeHead(404).end();
    const closed = new AbortController();
    response.once("close", () => closed.abort());
    response.setHeader("content-length", file.size);
    try {
      socket.setTypeOfService(backgroundTraffic);
      await pipeline(this.#paced(file, closed.signal), response);
    } catch {
      // Any error: the new host reports the failed download.
      response.destroy();
    }
  }

  async *#paced({ location }: ServedPackage, signal: AbortSignal): AsyncIterable<Uint8Array> {
    for await (const chunk of originAt(location).read(0, signal)) {
      const waitMs = Math.max(0, this.#nextChunkAt - performance.now());
      this.#nextChunkAt = performance.now() + waitMs + (1000 * chunk.length) / bytesPerSecond;
      await delay(waitMs, undefined, { signal });
      yield chunk;
    }
  }
}
