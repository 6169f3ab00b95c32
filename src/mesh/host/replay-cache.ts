import { randomBytes, randomUUID } from "node:crypto";

/** Of no member: a request that is made for it is told the right one. */
export const unknownCacheId = "000000000000";

/**
 * A nonce for one request to a member: a UUID of version 8 (RFC 9562, section 5.8) that begins with the id of that
 * member's memory. Members of the release before take any UUID.
 */
export function nonceFor(cacheId: string): string {
  return `${cacheId.slice(0, 8)}-${cacheId.slice(8)}-8${randomUUID().slice(15)}`;
}

/** The memory that a nonce is for; null in requests of the release before, which are for any. */
export function cacheIdOf(nonce: string): string | null {
  return nonce[14] === "8" ? nonce.slice(0, 8) + nonce.slice(9, 13) : null;
}

interface Generation {
  readonly id: string;
  readonly seen: Set<string>;
}

/**
 * Which requests have come: each counts once, for ever. What is remembered has an id, made anew at each start and
 * whenever so many have come, and requests name it: one that was kept by somebody until it is forgotten is for a memory
 * that is gone. Needs no clock.
 */
export class ReplayCache {
  readonly #capacity: number;
  #current: Generation = newGeneration();
  /** Its requests may still be on their way. */
  #previous: Generation | null = null;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** What requests are to name. */
  get id(): string {
    return this.#current.id;
  }

  /** Whether a request came before, or is for a memory that is gone; `new` is remembered. */
  take(nonce: string): "new" | "known" | "gone" {
    const generations = this.#previous === null ? [this.#current] : [this.#current, this.#previous];
    const cacheId = cacheIdOf(nonce);
    const generation = cacheId === null ? this.#current : generations.find(({ id }) => id === cacheId);
    if (generation === undefined) return "gone";
    if (generations.some(({ seen }) => seen.has(nonce))) return "known";
    generation.seen.add(nonce);
    if (this.#current.seen.size >= this.#capacity)
      [this.#current, this.#previous] = [newGeneration(), this.#current];
    return "new";
  }
}

function newGeneration(): Generation {
  return { id: randomBytes(6).toString("hex"), seen: new Set() };
}
