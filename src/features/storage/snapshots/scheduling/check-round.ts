// The policies of shares wait for each other before their checks for a mass change, so that one task can check all shares.

import { MicrocephError } from "#errors/microceph-error.ts";

/** The other policies wait this long for a policy whose check for a mass change hangs. */
export const turnMs = 30_000;

/** Completes the mass-change check of each unchanged share among `ids`, and returns the IDs of these shares. */
export type CheckUnchanged = (ids: readonly string[], signal: AbortSignal) => Promise<ReadonlySet<string>>;

/**
 * Called by a policy before its checks. It returns the shares that still need a check of their own.
 * An urgent policy must not wait for a whole turn.
 */
export type JoinRound = (ids: readonly string[], isUrgent?: boolean) => Promise<string[]>;

interface Waiting {
  readonly ids: readonly string[];
  readonly checked: PromiseWithResolvers<ReadonlySet<string>>;
  readonly latestStart: number;
  readonly done: () => Promise<void>;
}

/** True if the work has ended within one turn. Otherwise it continues beside the other work. */
async function endsInTurn(work: Promise<unknown>): Promise<boolean> {
  const turn = Promise.withResolvers<boolean>();
  const timer = setTimeout(turn.resolve, turnMs, false);
  return Promise.race([work.then(() => true), turn.promise]).finally(() => clearTimeout(timer));
}

export class CheckRound {
  readonly #checkUnchanged: CheckUnchanged;
  readonly #waiting: Waiting[] = [];

  /** @param checkUnchanged must not reject */
  constructor(checkUnchanged: CheckUnchanged) {
    this.#checkUnchanged = checkUnchanged;
  }

  /** True if an urgent policy cannot wait for the remaining policies. */
  get isOverdue(): boolean {
    return this.#waiting.some(({ latestStart }) => latestStart <= performance.now());
  }

  /** Runs a policy until it ends, joins the round, or outlasts its turn. */
  async takeTurn(policy: (join: JoinRound) => Promise<void>): Promise<void> {
    const joined = Promise.withResolvers<void>();
    const done: Promise<void> = policy(async (ids, isUrgent) => {
      const checked = Promise.withResolvers<ReadonlySet<string>>();
      const latestStart = isUrgent ? performance.now() + turnMs / 3 : Infinity;
      this.#waiting.push({ ids, checked, latestStart, done: () => done });
      joined.resolve();
      const unchanged = await checked.promise;
      return ids.filter((id) => !unchanged.has(id));
    });
    await endsInTurn(Promise.race([done, joined.promise]));
  }

  /** Checks the shares of the waiting policies, and lets these policies continue one at a time. */
  async finish(signal: AbortSignal): Promise<void> {
    const waiting = this.#waiting.splice(0);
    const ids = waiting.flatMap((one) => one.ids);
    const check = ids.length > 1 ? this.#checkUnchanged(ids, signal) : Promise.resolve(new Set<string>());
    const resumed = check.then(async (unchanged) => {
      for (const { checked, done } of waiting) {
        checked.resolve(unchanged);
        // Any error: a policy rejects only after an abort, and the remaining policies must still end.
        await endsInTurn(done()).catch(() => undefined);
      }
    });
    if (await endsInTurn(check)) await resumed;
  }

  /** The waiting policies fail, so nothing expires. */
  cancel(): void {
    for (const { checked } of this.#waiting.splice(0))
      checked.reject(new MicrocephError("CANCELLED", "the check for a mass change was cancelled"));
  }
}
