import type { Duplex } from "node:stream";
import type { Connection, Stream } from "@libp2p/interface";
import { z } from "zod";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type PeerId, peerId } from "#ids/ids.ts";
import { withDeadline } from "#process/deadline.ts";
import { meshProtocol } from "#version/protocol.ts";
import type { RpcDeps } from "./rpc.ts";
import { StreamDuplex } from "./stream-duplex.ts";

export const tunnelProtocol = `/microceph/tunnel/${meshProtocol}`;

/** Opens the local end of a tunnel for a member. */
export type TunnelOpener = (from: PeerId) => Duplex | Promise<Duplex>;

const maxHeaderBytes = 1024;
const setupTimeoutMs = 5000;
const openSchema = z.looseObject({ v: z.literal(1), service: z.string().min(1).max(128) });
const replySchema = z.looseObject({
  v: z.literal(1),
  ok: z.boolean(),
  reason: z.string().max(512).optional(),
});

/**
 * Provides tunnels, which are raw byte streams from one member to a named service on another member. Each end first
 * sends one small header to set the tunnel up. All later bytes are the caller's own data, and pass unchanged.
 */
export class Tunnels {
  readonly #deps: RpcDeps;
  readonly #services = new Map<string, TunnelOpener>();
  readonly #open = new Set<Duplex>();
  #stopped = false;

  constructor(deps: RpcDeps) {
    this.#deps = deps;
  }

  /** Ends all open tunnels. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const tunnel of this.#open) tunnel.destroy();
  }

  /** @returns a function that withdraws the service, but leaves open tunnels running */
  offer(service: string, open: TunnelOpener): () => void {
    if (this.#services.has(service)) throw new TypeError(`the tunnel service ${service} is offered already`);
    this.#services.set(service, open);
    return () => {
      if (this.#services.get(service) === open) this.#services.delete(service);
    };
  }

  /** @throws PEER_UNREACHABLE (also if the peer does not offer the service), DEADLINE_EXCEEDED, CANCELLED */
  async open(peer: PeerId, service: string, signal?: AbortSignal): Promise<Duplex> {
    const what = `tunnel ${service} to ${peer}`;
    const connection = this.#deps.connectionTo(peer);
    if (connection === undefined || this.#stopped) {
      throw new MicrocephError("PEER_UNREACHABLE", `${what}: not connected`, { data: { peer, service } });
    }
    let duplex: Duplex | undefined;
    try {
      return await withDeadline({ deadlineMs: setupTimeoutMs, signal }, what, async (within) => {
        const stream = await connection.newStream(tunnelProtocol, { signal: within });
        duplex = this.#adopt(stream);
        if (within.aborted) duplex.destroy();
        await writeHeader(duplex, { v: 1, service });
        const reply = replySchema.parse(await readHeader(duplex));
        if (!reply.ok) throw new Error(reply.reason ?? "refused");
        return duplex;
      });
    } catch (error) {
      duplex?.destroy();
      if (error instanceof MicrocephError && error.code !== "PEER_UNREACHABLE") throw error;
      throw new MicrocephError("PEER_UNREACHABLE", `${what}: ${messageOf(error)}`, {
        data: { peer, service },
        cause: error,
      });
    }
  }

  /** Handles an incoming tunnel stream. */
  accept(stream: Stream, connection: Connection): void {
    const from = peerId(connection.remotePeer.toString());
    const duplex = this.#adopt(stream);
    this.#serve(duplex, from).catch((error: unknown) => {
      this.#deps.log.debug(
        { peer: from, error: messageOf(error) },
        "refused a tunnel connection from another member",
      );
      duplex.destroy();
    });
  }

  async #serve(duplex: Duplex, from: PeerId): Promise<void> {
    const local = await withDeadline({ deadlineMs: setupTimeoutMs }, "tunnel", async (within) => {
      const { service } = openSchema.parse(await readHeader(duplex));
      const open = this.#services.get(service);
      if (open === undefined || this.#stopped) {
        await refuse(duplex, "this node does not offer the requested service");
        return undefined;
      }
      let end: Duplex;
      try {
        end = await open(from);
      } catch (error) {
        await refuse(duplex, messageOf(error).slice(0, 500));
        return undefined;
      }
      if (within.aborted) end.destroy();
      return end;
    });
    if (local === undefined) return;
    joinDuplexes(duplex, local);
    await writeHeader(duplex, { v: 1, ok: true });
  }

  #adopt(stream: Stream): Duplex {
    const duplex = new StreamDuplex(stream);
    this.#open.add(duplex);
    duplex.once("close", () => this.#open.delete(duplex));
    // The code that uses the tunnel adds its own error listener later. Until then, this empty listener keeps an error
    // from crashing the process.
    duplex.on("error", () => undefined);
    return duplex;
  }
}

/** Copies data in both directions. The end of one stream ends the other, and a failure of one destroys the other. */
function joinDuplexes(a: Duplex, b: Duplex): void {
  const propagateFailure = (one: Duplex, other: Duplex): void => {
    one.on("error", () => undefined);
    one.once("close", () => {
      if (one.errored || !one.readableEnded || !one.writableFinished) other.destroy(one.errored ?? undefined);
    });
  };
  propagateFailure(a, b);
  propagateFailure(b, a);
  if (a.destroyed || b.destroyed) {
    a.destroy();
    b.destroy();
    return;
  }
  // pipe() does not read from `b` until a later tick. The caller can therefore still write the tunnel's reply header to
  // `a`, ahead of any data from `b`.
  a.pipe(b);
  b.pipe(a);
}

async function refuse(duplex: Duplex, reason: string): Promise<void> {
  await writeHeader(duplex, { v: 1, ok: false, reason });
  duplex.end();
}

async function writeHeader(duplex: Duplex, header: object): Promise<void> {
  const body = Buffer.from(JSON.stringify(header));
  const bytes = Buffer.alloc(2 + body.length);
  bytes.writeUInt16BE(body.length);
  body.copy(bytes, 2);
  await new Promise<void>((resolve, reject) => {
    duplex.write(bytes, (error) => (error ? reject(error) : resolve()));
  });
}

async function readHeader(duplex: Duplex): Promise<unknown> {
  const length = (await readExactly(duplex, 2)).readUInt16BE();
  if (length === 0 || length > maxHeaderBytes) throw new RangeError("the tunnel's header is too large");
  return JSON.parse((await readExactly(duplex, length)).toString("utf8"));
}

/** Reads exactly `count` bytes, and leaves the rest in the stream. */
async function readExactly(duplex: Duplex, count: number): Promise<Buffer> {
  return new Promise<Buffer>((resolve, reject) => {
    const done = (settle: () => void): void => {
      duplex.off("readable", attempt);
      duplex.off("close", closed);
      settle();
    };
    const closed = (): void => done(() => reject(duplex.errored ?? new Error("the tunnel was closed")));
    const attempt = (): void => {
      const bytes = duplex.read(count) as Buffer | null;
      if (bytes !== null && bytes.length === count) done(() => resolve(bytes));
      else if (bytes !== null || duplex.readableEnded) done(() => reject(new Error("the tunnel ended")));
    };
    duplex.on("close", closed);
    duplex.on("readable", attempt);
    if (duplex.destroyed) closed();
    else attempt();
  });
}
