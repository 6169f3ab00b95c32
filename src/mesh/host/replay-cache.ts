import { randomBytes, randomUUID } from "node:crypto";

/** A cache ID that no member has. The target answers a request with this ID by reporting its real cache ID. */
export const unknownCacheId = "000000000000";

/**
 * Creates the nonce for one relayed request: a version 8 UUID (RFC 9562, section 5.8) that begins with the ID of the
 * target's replay cache. Members of the previous release accept any UUID.
 */
export function nonceFor(cacheId: string): string {
  return `${cacheId.slice(0, 8)}-${cacheId.slice(8)}-8${randomUUID().slice(15)}`;
}

/** The cache ID in a nonce. Returns null for a nonce from the previous release, which is valid for any cache. */
export function cacheIdOf(nonce: string): string | null {
  return nonce[14] === "8" ? nonce.slice(0, 8) + nonce.slice(9, 13) : null;
}

interface Generation {
  readonly id: string;
  readonly seen: Set<string>;
}

/**
 * Remembers the nonces of relayed requests, so that each request is executed at most once. The cache gets a new random
 * ID at startup and whenever it is full, and each request includes that ID. A request that is replayed after its nonce
 * was forgotten therefore has an expired ID. No clock is needed.
 */
export class ReplayCache {
  readonly #capacity: number;
  #current: Generation = newGeneration();
  /** The previous generation is kept, because requests with its ID may still be in flight. */
  #previous: Generation | null = null;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** The ID that new requests must include. */
  get id(): string {
    return this.#current.id;
  }

  /**
   * Returns `known` for a duplicate and `gone` for an expired cache ID. Otherwise records the nonce and returns `new`.
   */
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
