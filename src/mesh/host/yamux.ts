import type { StreamMuxerFactory } from "@libp2p/interface";
import { type YamuxMuxerInit, yamux } from "@libp2p/yamux";

/**
 * Patches yamux so that a frame for a closed connection is dropped, like a frame that was still in transit. Unpatched,
 * the write throws, also in microtasks and event listeners where no caller can catch the error. The connection's close
 * event ends all its streams, so their users still learn of the loss.
 */
export function yamuxWithSafeWrites(init: YamuxMuxerInit = {}): () => StreamMuxerFactory {
  const make: () => StreamMuxerFactory = yamux(init);
  return () => {
    const factory = make();
    const create = factory.createStreamMuxer.bind(factory);
    factory.createStreamMuxer = (connection) => {
      const muxer = create(connection);
      Reflect.set(muxer, "send", dropWhenClosed(Reflect.get(muxer, "send").bind(muxer)));
      return muxer;
    };
    return factory;
  };
}

function dropWhenClosed<Frame>(send: (frame: Frame) => boolean): (frame: Frame) => boolean {
  return (frame) => {
    try {
      return send(frame);
    } catch {
      // Any error: the connection was closing or closed before this write, or the failed write has aborted it.
      return false;
    }
  };
}
