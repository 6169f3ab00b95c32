import { canonicalJson } from "../../ids/canonical-json.ts";

// The building blocks of a collection's `merge`.

/** A version that wins over `previous`, even if this node's clock is behind. */
export function nextVersion(previous: { readonly version: number } | null | undefined, now: number): number {
  return Math.max(Math.floor(now), (previous?.version ?? 0) + 1);
}

/** One item for each key, sorted by key. */
export function unite<T>(items: readonly T[], keyOf: (item: T) => string, combine: (a: T, b: T) => T): T[] {
  return [...Map.groupBy(items, keyOf)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, same]) => same.reduce((a, b) => combine(a, b)));
}

export function newer<T extends { readonly version: number }>(a: T, b: T): T {
  if (a.version === b.version) return greater(a, b);
  return a.version > b.version ? a : b;
}

/** Breaks a tie in the same way on every member. */
export function greater<T>(a: T, b: T): T {
  return canonicalJson(a) >= canonicalJson(b) ? a : b;
}
