import type { Socket } from "node:net";

export interface Limits {
  readonly total: number;
  /** A browser opens up to six connections, and several people may share one address. */
  readonly perAddress: number;
}

interface Connection {
  readonly socket: Socket;
  readonly address: string;
  /** Requests of a signed-in user that are in progress. */
  busy: number;
}

/**
 * Bounds the connections of a server that strangers can reach. A new connection displaces the oldest idle one of the
 * address that has the most, so idle connections cannot lock anybody out.
 */
export class ConnectionLimits {
  readonly #limits: Limits;
  /** Oldest first, by remote address and port, which a TLS socket shares with its TCP socket. */
  readonly #connections = new Map<string, Connection>();

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  admit(socket: Socket): void {
    const key = keyOf(socket);
    const added = { socket, address: socket.remoteAddress ?? "", busy: 0 };
    this.#connections.set(key, added);
    socket.once("close", () => {
      if (this.#connections.get(key) === added) this.#connections.delete(key);
    });
    const byAddress = Map.groupBy(this.#connections, ([, { address }]) => address);
    const own = byAddress.get(added.address) ?? [];
    const isOverOwnLimit = own.length > this.#limits.perAddress;
    if (!isOverOwnLimit && this.#connections.size <= this.#limits.total) return;
    const groups = isOverOwnLimit ? [own] : [...byAddress.values()].sort((a, b) => b.length - a.length);
    const [droppedKey, dropped] = groups.flat().find(([, { busy }]) => busy === 0) ?? [key, added];
    this.#connections.delete(droppedKey);
    dropped.socket.destroy();
  }

  /** Protects a connection from being displaced while the work runs. */
  async whileBusy<T>(socket: Socket, work: () => Promise<T>): Promise<T> {
    const connection = this.#connections.get(keyOf(socket));
    if (connection === undefined) return work();
    connection.busy += 1;
    try {
      return await work();
    } finally {
      connection.busy -= 1;
    }
  }

  destroyAll(): void {
    for (const { socket } of this.#connections.values()) socket.destroy();
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
