import type { Resident } from "#node/node-context.ts";
import { waitUntil } from "#process/wait-until.ts";

/** Each search has programs of its own, which need about 55 MB, and restic's index in addition. */
const mostSearches = 2;

/** Lets only a few of this member's searches run at once. The others start in the order of their arrival. */
export class SearchTurns implements Resident {
  /** The running searches come first. */
  readonly #queue: symbol[] = [];

  async follow(): Promise<void> {}
  async stop(): Promise<void> {}

  /** Throws CANCELLED if the signal aborts during the wait. */
  async run<T>(search: () => Promise<T>, onWait: (step: string) => void, signal: AbortSignal): Promise<T> {
    const own = Symbol();
    this.#queue.push(own);
    const hasTurn = async (): Promise<true | undefined> => {
      const ahead = this.#queue.indexOf(own);
      if (ahead < mostSearches) return true;
      onWait(`waiting, because ${ahead} other searches were started earlier`);
      return undefined;
    };
    try {
      const options = { deadlineMs: Number.POSITIVE_INFINITY, intervalMs: 200, signal };
      await waitUntil("the end of another search", hasTurn, options);
      return await search();
    } finally {
      this.#queue.splice(this.#queue.indexOf(own), 1);
    }
  }
}
