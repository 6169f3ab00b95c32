/** More different causes than this in one fault are noise. */
const mostCauses = 8;

/**
 * Chooses the cause to report for a fault that is observed again and again. A new cause is reported at once. Causes
 * that take turns do not replace each other, so the report stays the same for as long as the fault does.
 */
export class StableCause<Cause> {
  readonly #patience: number;
  readonly #seen = new Set<string>();
  #reported: { readonly key: string; readonly cause: Cause } | null = null;
  #misses = 0;

  /** @param patience the number of observations in a row without the reported cause after which it is replaced */
  constructor(patience: number) {
    this.#patience = patience;
  }

  /** Returns the cause to report. Observations with the same `key` have the same cause. */
  note(key: string, cause: Cause): Cause {
    const isNew = !this.#seen.has(key) && this.#seen.size < mostCauses;
    if (isNew) this.#seen.add(key);
    this.#misses = key === this.#reported?.key ? 0 : this.#misses + 1;
    if (this.#reported === null || isNew || this.#misses >= this.#patience) {
      this.#reported = { key, cause };
      this.#misses = 0;
    }
    return this.#reported.cause;
  }

  /** The fault has ended. */
  clear(): void {
    this.#seen.clear();
    this.#reported = null;
  }
}

/** An error without its times, addresses, offsets and process IDs, which differ at each attempt. */
export function withoutNumbers(text: string): string {
  return text.replace(/\d{4}-\d\d-\d\dT[\d:.]+|\b(?:0x[0-9a-f]+|[0-9a-f]{8,}|\d+(?:\.\d+)?(?:m?s)?)\b/g, "#");
}
