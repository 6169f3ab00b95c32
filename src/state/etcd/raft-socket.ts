import { Socket } from "node:net";

/**
 * The possible beginnings of a request between etcd peers. Peers use only HTTP/1, and only the methods GET and POST.
 */
const allowedPrefixes = ["GET /", "POST /"];

type Chunk = { readonly chunk: Buffer | string; readonly encoding: BufferEncoding };

/**
 * A connection to the local etcd's peer socket that lets only Raft traffic through, by requiring that the connection
 * begins with an HTTP/1 request. Up to version 3.5, etcd also serves its whole gRPC API (keys, leases and members) on
 * the peer socket, to any connection that begins as HTTP/2 (`servePeers` in `embed/etcd.go`). A connection that begins
 * as HTTP/1 can never reach that API.
 */
export class RaftSocket extends Socket {
  /**
   * The first bytes that were written to this connection, which are collected until they match one of
   * `allowedPrefixes`. Null once they have matched.
   */
  #written: string | null = "";

  constructor() {
    super({ allowHalfOpen: true });
  }

  override _write(
    chunk: Buffer | string,
    encoding: BufferEncoding,
    callback: (error?: Error | null) => void,
  ): void {
    if (this.#isAllowed([{ chunk, encoding }])) super._write(chunk, encoding, callback);
    else callback(refusal());
  }

  override _writev(chunks: Chunk[], callback: (error?: Error | null) => void): void {
    if (this.#isAllowed(chunks)) super._writev?.(chunks, callback);
    else callback(refusal());
  }

  #isAllowed(chunks: readonly Chunk[]): boolean {
    for (const { chunk, encoding } of chunks) {
      if (this.#written === null) return true;
      const bytes = typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk;
      const written = this.#written + bytes.toString("latin1", 0, 8);
      if (allowedPrefixes.some((prefix) => written.startsWith(prefix))) this.#written = null;
      else if (allowedPrefixes.some((prefix) => prefix.startsWith(written))) this.#written = written;
      else return false;
    }
    return true;
  }
}

function refusal(): Error {
  return new Error("this socket accepts only etcd's peer requests");
}
