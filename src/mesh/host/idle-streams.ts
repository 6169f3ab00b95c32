import type { Connection, Stream } from "@libp2p/interface";
import type { JsonFrames } from "./frames.ts";

/** A stream whose protocol has been negotiated, together with its frame reader and that reader's buffered data. */
export interface FramedStream {
  readonly stream: Stream;
  readonly frames: JsonFrames;
}

/**
 * How long an idle stream is kept for another request, in milliseconds. This spans the polls that members send every ten
 * seconds. The server waits longer than this.
 */
export const streamIdleTimeoutMs = 12_000;
/** The maximum number of idle streams per connection. */
const maxIdleStreams = 2;

interface IdleStream extends FramedStream {
  readonly timer: NodeJS.Timeout;
}

/** A pool of idle RPC streams. Opening and closing a stream takes twice as many packets as a request and its reply. */
export class IdleStreams {
  readonly #waiting = new WeakMap<Connection, Set<IdleStream>>();

  /** Takes a stream that is still open at both ends from the pool, if there is one. */
  take(connection: Connection): FramedStream | undefined {
    const waiting = this.#waiting.get(connection) ?? new Set();
    for (const idle of waiting) {
      waiting.delete(idle);
      clearTimeout(idle.timer);
      const { stream, frames } = idle;
      if (stream.status === "open" && stream.remoteWriteStatus === "writable") return { stream, frames };
      drop(stream);
    }
    return undefined;
  }

  /** Returns the stream to the pool, or resets the stream if the pool is full. */
  keep(connection: Connection, framed: FramedStream): void {
    const waiting = this.#waiting.get(connection) ?? new Set();
    if (waiting.size >= maxIdleStreams) {
      drop(framed.stream);
      return;
    }
    const timer = setTimeout(() => {
      waiting.delete(idle);
      drop(framed.stream);
    }, streamIdleTimeoutMs).unref();
    const idle: IdleStream = { ...framed, timer };
    this.#waiting.set(connection, waiting.add(idle));
  }
}

/** Resets an idle stream. No request is in flight, so nothing is lost, and a reset does not wait for the peer. */
function drop(stream: Stream): void {
  stream.abort(new Error("no more requests"));
}
