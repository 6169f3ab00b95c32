/**
 * A mutex for each key, such as a disk's name. If two requests want the same disk, the second request checks the disk
 * only after the first request has recorded that it uses the disk. Several keys are always acquired in sorted order,
 * which prevents deadlocks.
 */
export class Exclusive {
  readonly #last = new Map<string, Promise<void>>();

  async run<T>(keys: readonly string[], act: () => Promise<T>): Promise<T> {
    using held = new DisposableStack();
    for (const key of [...new Set(keys)].sort()) held.defer(await this.#acquire(key));
    return await act();
  }

  isHeld(key: string): boolean {
    return this.#last.has(key);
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
