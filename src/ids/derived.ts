// A journal of ten years has more than ten thousand entries, which the daemon would otherwise scan many times a second.

interface HasKind {
  readonly kind: string;
}

const derivedFrom = new WeakMap<readonly unknown[], Map<unknown, unknown>>();

/** Creates a list that never changes, so that whatever is derived from it can be cached. */
export function snapshotOf<Entry>(entries: Iterable<Entry>): readonly Entry[] {
  const snapshot = [...entries];
  derivedFrom.set(snapshot, new Map());
  return snapshot;
}

/** Calls a pure function once for each snapshot, and every time for any other list. The result must not be changed. */
export function derived<Entry, T>(entries: readonly Entry[], derive: (entries: readonly Entry[]) => T): T {
  return cached(entries, derive, derive);
}

/** The entries of these kinds, in their order. */
export function ofKinds<Entry extends HasKind>(
  entries: readonly Entry[],
  ...kinds: readonly string[]
): readonly Entry[] {
  return cached(entries, kinds.join(), () => {
    const positions = derived(entries, positionsByKind);
    return kinds
      .flatMap((kind) => positions.get(kind) ?? [])
      .sort((a, b) => a - b)
      .flatMap((position) => entries[position] ?? []);
  });
}

function positionsByKind(entries: readonly HasKind[]): ReadonlyMap<string | undefined, readonly number[]> {
  return Map.groupBy(entries.keys(), (position) => entries[position]?.kind);
}

function cached<Entry, T>(
  entries: readonly Entry[],
  key: unknown,
  derive: (entries: readonly Entry[]) => T,
): T {
  const values = derivedFrom.get(entries);
  if (values === undefined) return derive(entries);
  return values.getOrInsertComputed(key, () => derive(entries)) as T;
}
