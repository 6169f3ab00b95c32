import { randomBytes, randomUUID } from "node:crypto";

/** A cache ID that no member has. The target answers a request with this ID by reporting its real cache ID. */
export const unknownCacheId = "000000000000";

/**
 * Creates the nonce for one relayed request: a version 8 UUID (RFC 9562, section 5.8) that begins with the ID of the
 * target's replay cache.
 */
export function nonceFor(cacheId: string): string {
  return `${cacheId.slice(0, 8)}-${cacheId.slice(8)}-8${randomUUID().slice(15)}`;
}

function cacheIdOf(nonce: string): string {
  return nonce.slice(0, 8) + nonce.slice(9, 13);
}

interface Generation {
  readonly id: string;
  readonly seen: Set<string>;
}

/**
 * Remembers the nonces of relayed requests, so that each request is executed at most once.
 *
 * The cache forgets old nonces at startup and whenever it is full, and takes a new random ID each time. Every request
 * includes the cache's ID. If a request is replayed after its nonce was forgotten, the request has an expired ID and is
 * rejected. This scheme does not depend on clocks.
 */
export class ReplayCache {
  readonly #capacity: number;
  #current: Generation = newGeneration();
  /**
   * The ID that this cache had before it last filled up, and the nonces that were recorded under that ID. Both are
   * kept, because requests with the previous ID may still be in flight.
   */
  #previous: Generation | null = null;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** The ID that new requests must include. */
  get id(): string {
    return this.#current.id;
  }

  /**
   * Checks the nonce of a relayed request. Returns `known` if the nonce has been seen before, and `gone` if the cache
   * ID in the nonce has expired. Otherwise the method records the nonce and returns `new`.
   */
  take(nonce: string): "new" | "known" | "gone" {
    const generations = this.#previous === null ? [this.#current] : [this.#current, this.#previous];
    const generation = generations.find(({ id }) => id === cacheIdOf(nonce));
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
