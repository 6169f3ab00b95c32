/** Runs `task` one call at a time. Concurrent callers share a run, and each gets a run that began after its call. */
export function coalesceCalls<T>(task: () => Promise<T>): () => Promise<T> {
  let running: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | null = null;
  return () => {
    next ??= running.then(() => {
      next = null;
      const result = task();
      running = result.catch(() => undefined);
      return result;
    });
    return next;
  };
}
