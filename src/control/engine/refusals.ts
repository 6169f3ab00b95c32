import { isDeepStrictEqual } from "node:util";
import type { Entry } from "#state/journal/types.ts";

type Decision = Pick<Entry, "kind" | "body">;

/** A decision that has not taken effect, with the last error and the time of the first failure. */
export interface Trouble {
  readonly entry: Entry;
  readonly error: string;
  readonly since: number;
}

interface Refusal extends Trouble {
  readonly pauseMs: number;
  readonly retryAt: number;
}

/** The pause needs a limit, because a planner does not notice every repair. It cannot see a repaired network link. */
const longestPauseMs = 6 * 3_600_000;

/**
 * The decisions that were withdrawn after a refusal, and that a planner still proposes. The pause before each new
 * attempt doubles up to `longestPauseMs`, because every attempt adds an entry to the journal. A refusal is forgotten as
 * soon as no planner proposes the decision, because the facts have then changed.
 */
export class Refusals {
  readonly #firstPauseMs: number;
  /** The last proposals of each planner. */
  readonly #proposed = new Map<string, readonly Decision[]>();
  #refusals: readonly Refusal[] = [];
  #epoch: number | null = null;

  constructor(firstPauseMs: number) {
    this.#firstPauseMs = firstPauseMs;
  }

  list(): readonly Trouble[] {
    return this.#refusals;
  }

  /** A new lease forgets all refusals. A term that resumes under the same lease keeps them. */
  enterTerm(epoch: number): void {
    if (epoch !== this.#epoch) this.#refusals = [];
    this.#epoch = epoch;
  }

  noteProposals(planner: string, proposals: readonly Decision[]): void {
    this.#proposed.set(planner, proposals);
    this.#refusals = this.#refusals.filter(({ entry }) =>
      [...this.#proposed.values()].flat().some((proposal) => isSame(proposal, entry)),
    );
  }

  /** @param error the reason of the refusal; null if the decision has ended in any other way */
  noteOutcome(entry: Entry, error: string | null, now: number): void {
    const before = this.#refusals.find((refusal) => isSame(refusal.entry, entry));
    const others = this.#refusals.filter((refusal) => refusal !== before);
    const pauseMs = before === undefined ? this.#firstPauseMs : Math.min(longestPauseMs, before.pauseMs * 2);
    const since = before?.since ?? now;
    this.#refusals =
      error === null ? others : [...others, { entry, error, since, pauseMs, retryAt: now + pauseMs }];
  }

  has(proposal: Decision): boolean {
    return this.#refusals.some(({ entry }) => isSame(entry, proposal));
  }

  /** When the decision's pause ends; 0 if the decision was not refused. */
  dueAt(proposal: Decision): number {
    return this.#refusals.find(({ entry }) => isSame(entry, proposal))?.retryAt ?? 0;
  }
}

/** The journal may store the fields of a body in another order than the planner's. */
export function isSame(a: Decision, b: Decision): boolean {
  return a.kind === b.kind && isDeepStrictEqual(a.body, b.body);
}
