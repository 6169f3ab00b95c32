import { canonicalJson } from "#ids/canonical-json.ts";

// Helper functions with which a collection of secrets implements its `merge` method.

/**
 * Returns the version number for a changed secret, which is always higher than `previous.version`. The number is
 * normally the current time (`now`). If this node's clock is behind the previous version, the number is the previous
 * version plus one.
 */
export function nextVersion(previous: { readonly version: number } | null | undefined, now: number): number {
  return Math.max(Math.floor(now), (previous?.version ?? 0) + 1);
}

/** Merges the items that have the same key with `combine`, and returns the results sorted by key. */
export function unite<T>(items: readonly T[], keyOf: (item: T) => string, combine: (a: T, b: T) => T): T[] {
  return [...Map.groupBy(items, keyOf)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, same]) => same.reduce((a, b) => combine(a, b)));
}

export function newer<T extends { readonly version: number }>(a: T, b: T): T {
  if (a.version === b.version) return greater(a, b);
  return a.version > b.version ? a : b;
}

/**
 * Returns the value whose canonical JSON sorts last. Merges use this to break a tie in the same way on every member.
 */
export function greater<T>(a: T, b: T): T {
  return canonicalJson(a) >= canonicalJson(b) ? a : b;
}
