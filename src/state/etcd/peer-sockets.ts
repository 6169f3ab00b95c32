import { once } from "node:events";
import { mkdir, unlink } from "node:fs/promises";
import { createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import type { Logger } from "pino";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import { type InOrder, oneAtATime } from "#process/one-at-a-time.ts";
import { checkSocketPath, peerSocketName } from "./etcd-arguments.ts";
import { RaftSocket } from "./raft-socket.ts";

const probe = /^GET \/raft\/probing HTTP\/1\.1\r\n(.+\r\n)*\r\n$/;
const maxProbeBytes = 512;

/**
 * Answers the local etcd's health probe of a peer, instead of tunnelling the probe to that peer. etcd probes each peer
 * twice in four seconds, each time over a new connection, and uses the result only for its log and metrics (rafthttp,
 * `probing_status.go`). Tunnelling the probes would take more packets than Raft's heartbeats do.
 * @returns whether the request was a probe and has been answered. Any other request is left unread.
 */
async function answerProbe(socket: Socket): Promise<boolean> {
  await new Promise((resolve) => socket.once("readable", resolve).once("close", resolve));
  const first = socket.read() as Buffer | null;
  if (first === null) return false;
  if (first.length > maxProbeBytes || !probe.test(first.toString("latin1"))) {
    socket.unshift(first);
    return false;
  }
  const body = JSON.stringify({ OK: true, Now: new Date() });
  const head = `HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n`;
  socket.write(head + body, () => socket.destroy());
  return true;
}

/** Another voter or learner. etcd identifies it by its handle, and the mesh by its PeerId. */
export interface Voter {
  readonly handle: Handle;
  readonly peer: PeerId;
}

interface PeerSocketsDeps {
  /**
   * Opens a mesh tunnel to another voter. That voter connects its end of the tunnel to its own etcd with
   * `connectOwn()`. It is harmless if this function throws, because the local etcd retries failed connections.
   */
  readonly openTunnel: (peer: PeerId, signal: AbortSignal) => Promise<Duplex>;
  /** Whether the member is a voter or is becoming one. The local etcd accepts connections from no other member. */
  readonly isVoter: (peer: PeerId) => boolean;
  readonly log: Logger;
}

interface PeerSocket {
  readonly voter: Voter;
  readonly server: Server;
  readonly sockets: Set<Socket>;
}

/**
 * The Unix sockets through which the local etcd reaches the other voters. The etcd directory has one socket for each
 * other voter, named after that voter's peer URL. Each connection to such a socket is forwarded through a mesh tunnel.
 */
export class PeerSockets {
  readonly #options: { readonly dir: string; readonly self: Handle };
  readonly #deps: PeerSocketsDeps;
  readonly #peerSockets = new Map<Handle, PeerSocket>();
  readonly #inbound = new Map<Socket, PeerId>();
  readonly #joined = new Set<Promise<void>>();
  #stop = new AbortController();
  readonly #inOrder: InOrder = oneAtATime();

  constructor(options: { dir: string; self: Handle }, deps: PeerSocketsDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  /** Call before starting etcd, which connects to the other voters immediately. */
  async start(voters: readonly Voter[]): Promise<void> {
    this.#stop = new AbortController();
    await mkdir(this.#options.dir, { recursive: true, mode: 0o700 });
    await this.setVoters(voters);
  }

  /** Provides sockets for exactly these voters, except this node. Connections to and from former voters are closed. */
  setVoters(voters: readonly Voter[]): Promise<void> {
    return this.#inOrder(() => this.#apply(voters));
  }

  /**
   * Connects to the local etcd's peer socket, as the end of a tunnel from another voter. Throws PEER_UNREACHABLE if
   * etcd is not running here, and USAGE if the member is not a voter.
   */
  connectOwn(from: PeerId): Promise<Duplex> {
    const path = join(this.#options.dir, peerSocketName(this.#options.self));
    return new Promise((resolve, reject) => {
      if (!this.#deps.isVoter(from)) {
        throw new MicrocephError(
          "USAGE",
          "the etcd connection was refused, because this node does not know the connecting member as a voter",
        );
      }
      const socket = new RaftSocket().connect(path);
      socket.once("connect", () => {
        this.#inbound.set(socket, from);
        socket.once("close", () => this.#inbound.delete(socket));
        resolve(socket);
      });
      socket.once("error", (cause) => {
        reject(new MicrocephError("PEER_UNREACHABLE", "no etcd listens on this node", { cause }));
      });
    });
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.setVoters([]);
    for (const socket of this.#inbound.keys()) socket.destroy();
    await Promise.all(this.#joined);
  }

  async #apply(voters: readonly Voter[]): Promise<void> {
    const desired = new Map(
      voters.filter((voter) => voter.handle !== this.#options.self).map((voter) => [voter.handle, voter]),
    );
    for (const [handle, peerSocket] of this.#peerSockets) {
      if (desired.get(handle)?.peer === peerSocket.voter.peer) desired.delete(handle);
      else await this.#close(peerSocket);
    }
    for (const voter of desired.values()) await this.#listen(voter);
    for (const [socket, from] of this.#inbound) if (!this.#deps.isVoter(from)) socket.destroy();
  }

  async #listen(voter: Voter): Promise<void> {
    const path = checkSocketPath(join(this.#options.dir, peerSocketName(voter.handle)));
    await unlink(path).catch(() => undefined);
    const sockets = new Set<Socket>();
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (socket) => {
      sockets.add(socket);
      socket.once("close", () => sockets.delete(socket));
      socket.on("error", () => undefined);
      this.#track(this.#forward(socket, voter, sockets));
    });
    await once(server.listen(path), "listening");
    server.on("error", (error) =>
      this.#deps.log.warn({ error: error.message }, "a socket that connects etcd to another voter failed"),
    );
    this.#peerSockets.set(voter.handle, { voter, server, sockets });
  }

  async #close({ voter, server, sockets }: PeerSocket): Promise<void> {
    this.#peerSockets.delete(voter.handle);
    const closed = new Promise((resolve) => server.close(resolve));
    for (const socket of sockets) socket.destroy();
    await closed;
  }

  async #forward(socket: Socket, voter: Voter, siblings: ReadonlySet<Socket>): Promise<void> {
    try {
      // If this new connection carries etcd's health probe, answer the probe locally when the other voter's etcd is
      // known to be alive. That is known if another connection to that voter is open and has delivered data, because
      // etcd closes its Raft connections when they fall silent.
      const isPeerSending = [...siblings].some(({ bytesWritten }) => bytesWritten > 0);
      if (isPeerSending && (await answerProbe(socket))) return;
      if (socket.destroyed) return;
      const gone = new AbortController();
      socket.once("close", () => gone.abort());
      const signal = AbortSignal.any([gone.signal, this.#stop.signal]);
      const tunnel = await this.#deps.openTunnel(voter.peer, signal);
      if (socket.destroyed || signal.aborted) {
        tunnel.destroy();
        socket.destroy();
        return;
      }
      await joinStreams(socket, tunnel);
    } catch (error) {
      this.#deps.log.debug(
        { voter: voter.handle, error: messageOf(error) },
        "could not connect etcd to another voter",
      );
      socket.destroy();
    }
  }

  #track(work: Promise<void>): void {
    this.#joined.add(work);
    void work.finally(() => this.#joined.delete(work));
  }
}

/**
 * Pipes two streams into each other, with back-pressure, until both have ended. The end of one stream ends the other.
 * An error or an early close destroys the other too. Resolves when both are closed, and never rejects.
 */
function joinStreams(a: Duplex, b: Duplex): Promise<void> {
  const propagateClose = (from: Duplex, to: Duplex): Promise<void> =>
    new Promise((resolve) => {
      const ended = (): void => {
        // If both directions have ended normally, the other stream need not be destroyed.
        if (!to.destroyed && !(from.readableEnded && to.readableEnded)) to.destroy();
        resolve();
      };
      from.on("error", () => to.destroy());
      if (from.closed) ended();
      else from.once("close", ended);
    });
  const closed = Promise.all([propagateClose(a, b), propagateClose(b, a)]);
  a.pipe(b);
  b.pipe(a);
  return closed.then(() => undefined);
}
