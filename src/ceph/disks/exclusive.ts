/**
 * A mutex for each key. Of two requests for one disk, the second checks the disk only after the first has
 * recorded its use. Several keys are always acquired in sorted order, which prevents deadlocks.
 */
export class Exclusive {
  readonly #last = new Map<string, Promise<void>>();

  async run<T>(keys: readonly string[], act: () => Promise<T>): Promise<T> {
    const desired = [...new Set(keys)].sort();
    const releases: (() => void)[] = [];
    try {
      for (const key of desired) releases.push(await this.#acquire(key));
      return await act();
    } finally {
      for (const release of releases) release();
    }
  }

  async #acquire(key: string): Promise<() => void> {
    const before = this.#last.get(key) ?? Promise.resolve();
    const { promise, resolve } = Promise.withResolvers<void>();
    const mine = before.then(() => promise);
    this.#last.set(key, mine);
    await before;
    return () => {
      resolve();
      if (this.#last.get(key) === mine) this.#last.delete(key);
    };
  }
}
