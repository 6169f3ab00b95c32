/** `look` for many who ask at once: one look runs at a time, and each caller gets one that began after its call. */
export function sharedLook<T>(look: () => Promise<T>): () => Promise<T> {
  let running: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | null = null;
  return () => {
    next ??= running.then(() => {
      next = null;
      const result = look();
      running = result.catch(() => undefined);
      return result;
    });
    return next;
  };
}
