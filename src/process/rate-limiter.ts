import { type Rate, TokenBucket } from "./token-bucket.ts";

/**
 * A rate limiter with one token bucket per address, and one bucket that all addresses share. To bound memory, only the
 * `maxKeys` most recently used addresses are tracked. A forgotten address starts with a full bucket again, but the
 * shared bucket still limits its requests.
 */
export class RateLimiter {
  readonly #perKey: Rate;
  readonly #maxKeys: number;
  /** In order of last use: a Map keeps insertion order. */
  readonly #buckets = new Map<string, TokenBucket>();
  readonly #all: TokenBucket;

  constructor(options: { perKey: Rate; total: Rate; maxKeys: number }) {
    this.#perKey = options.perKey;
    this.#maxKeys = options.maxKeys;
    this.#all = new TokenBucket(options.total);
  }

  /**
   * Takes a token, and returns whether the request is allowed. A refused request takes nothing from the shared bucket.
   */
  take(key: string, now: number): boolean {
    const bucket = this.#buckets.get(key) ?? new TokenBucket(this.#perKey);
    this.#buckets.delete(key);
    this.#buckets.set(key, bucket);
    for (const oldest of this.#buckets.keys()) {
      if (this.#buckets.size <= this.#maxKeys) break;
      this.#buckets.delete(oldest);
    }
    return bucket.hasToken(now) && this.#all.take(now) && bucket.take(now);
  }
}
