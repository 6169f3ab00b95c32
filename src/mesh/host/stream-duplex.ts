import { Duplex } from "node:stream";
import type { Stream } from "@libp2p/interface";
import { MicrocephError } from "#errors/microceph-error.ts";

const highWaterMark = 64 * 1024;

/**
 * Wraps a libp2p stream as a Node Duplex, with back-pressure and half-close in both directions. `destroy()` resets the
 * stream, so that the other end fails too. A remote reset or a lost connection destroys this end with an error.
 */
export class StreamDuplex extends Duplex {
  readonly #stream: Stream;
  #wantsPause = false;
  #remoteClosed = false;
  #closing = false;
  #waiting: (() => void) | undefined;

  constructor(stream: Stream) {
    super({
      allowHalfOpen: true,
      readableHighWaterMark: highWaterMark,
      writableHighWaterMark: highWaterMark,
    });
    this.#stream = stream;
    stream.addEventListener("remoteCloseWrite", () => {
      this.#remoteClosed = true;
    });
    stream.addEventListener("end", () => this.#onEnd());
    stream.addEventListener("close", ({ error }) => this.#onClose(error));
    const drained = (): void => {
      if (this.#waiting !== undefined) queueMicrotask(() => this.#continueWriting());
    };
    stream.addEventListener("drain", drained);
    stream.addEventListener("idle", drained);
    // Add this listener last, because adding it makes the stream deliver its buffered data.
    stream.addEventListener("message", ({ data }) => this.#onData(data));
    if (stream.status !== "open") {
      this.#onClose(new Error(`the stream is ${stream.status}`));
      return;
    }
    this.#remoteClosed = stream.remoteWriteStatus === "closed";
    if (stream.readableEnded) this.#onEnd();
  }

  #onData(data: Uint8Array | Iterable<Uint8Array>): void {
    if (this.destroyed) return;
    for (const chunk of data instanceof Uint8Array ? [data] : data) {
      if (!this.push(chunk)) this.#wantsPause = true;
    }
    if (!this.#wantsPause || this.#stream.readStatus !== "readable") return;
    this.#wantsPause = false;
    this.#stream.pause();
  }

  /**
   * Handles the stream's `end` event, which libp2p also emits when the connection is lost. Report a clean end of the
   * data only if the peer has sent a FIN.
   */
  #onEnd(): void {
    if (this.#remoteClosed && !this.readableEnded && !this.destroyed) this.push(null);
  }

  #onClose(error: Error | undefined): void {
    // The absence of an error does not prove a clean close, because the stream multiplexer also reports a lost
    // connection without an error. The close is clean only if both ends have finished writing.
    if (error === undefined && this.#remoteClosed && this.#closing) return;
    const message = "the connection to the other node was interrupted";
    this.destroy(new MicrocephError("PEER_UNREACHABLE", message, { cause: error }));
  }

  override _read(): void {
    this.#wantsPause = false;
    if (this.#stream.readStatus === "paused") this.#stream.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    try {
      this.#stream.send(chunk);
    } catch (error) {
      callback(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    this.#waiting = callback;
    this.#continueWriting();
  }

  /**
   * Lets the Duplex accept the next write once the multiplexer has taken all bytes of the previous write. At most one
   * chunk is therefore queued in the libp2p stream.
   */
  #continueWriting(): void {
    if (this.#stream.writableNeedsDrain || this.#stream.writeBufferLength > 0) return;
    const callback = this.#waiting;
    this.#waiting = undefined;
    callback?.();
  }

  override _final(callback: (error?: Error | null) => void): void {
    this.#closing = true;
    this.#stream.close().then(
      () => callback(),
      (error: Error) => callback(error),
    );
  }

  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    const { status } = this.#stream;
    if (status === "open" || status === "closing") this.#stream.abort(error ?? new Error("closed"));
    callback(error);
  }
}
