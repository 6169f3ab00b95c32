import { Socket } from "node:net";

/** How each request of one etcd to another begins: HTTP/1, and never anything but these two methods. */
const allowedPrefixes = ["GET /", "POST /"];

type Chunk = { readonly chunk: Buffer | string; readonly encoding: BufferEncoding };

/**
 * A connection to etcd's peer socket that carries only what etcds ask of each other. Up to 3.5 etcd serves its whole
 * API there too (keys and values, leases, members), by gRPC, to any connection that begins as HTTP/2 (`servePeers` in
 * its `embed/etcd.go`); one that has begun otherwise never gets to it.
 */
export class RaftSocket extends Socket {
  /** What has been written, until it is known to be a request among etcds. */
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
