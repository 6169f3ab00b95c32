import type { Duplex } from "node:stream";

/**
 * Pipes two streams into each other, with back-pressure, until both have ended. The end of one stream ends the other.
 * An error or an early close destroys the other too. Resolves when both are closed, and never rejects.
 */
export function joinStreams(a: Duplex, b: Duplex): Promise<void> {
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
