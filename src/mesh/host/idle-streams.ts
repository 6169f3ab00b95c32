import type { Connection, Stream } from "@libp2p/interface";
import type { JsonFrames } from "./frames.ts";

/** A stream whose protocol is agreed, with what was read of it. */
export interface FramedStream {
  readonly stream: Stream;
  readonly frames: JsonFrames;
}

/** Milliseconds for which a stream waits for its next request. The other end waits longer. */
export const streamIdleTimeoutMs = 5_000;
/** Most that wait on one connection. */
const maxIdleStreams = 2;

interface IdleStream extends FramedStream {
  readonly timer: NodeJS.Timeout;
}

/** Streams between two requests: opening and closing one takes twice the packets of a request and its reply. */
export class IdleStreams {
  readonly #waiting = new WeakMap<Connection, Set<IdleStream>>();

  /** One that is still open at both ends, if there is any. */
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

  /** Let it wait, or end it where enough do. */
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

/** Nothing is under way on it, so a reset loses nothing, and waits for nobody. */
function drop(stream: Stream): void {
  stream.abort(new Error("no more requests"));
}
