import { isDeepStrictEqual } from "node:util";
import type { Edit } from "./automerge-map.ts";
import type { EntrySource } from "./entries.ts";
import type { KeyRules } from "./key-rules.ts";
import { maxRemovals } from "./observations.ts";
import {
  currentVersions,
  type Loss,
  parseVersions,
  type Resolution,
  resolveVersions,
  type Version,
} from "./versions.ts";

type Settings = ReadonlyMap<string, readonly Version[]>;

/**
 * A removed entry leaves a marker behind, and a compaction drops the oldest markers. This document key stores the
 * cut-off time, in epoch milliseconds. The markers of all entries that were removed at or before that time have been
 * dropped.
 */
const horizonKey = "forgotten";

interface Resolved extends Resolution {
  readonly stored: readonly unknown[];
  readonly versions: readonly Version[];
}

/** Reads the settings of a compacted document, where each Automerge value is a JSON list of an entry's versions. */
export class StoredVersions {
  readonly #source: EntrySource;
  readonly #rules: KeyRules;
  readonly #resolved = new Map<string, Resolved>();
  /**
   * The keys whose cached merge result in `#resolved` is known to be current, because it has been checked against the
   * stored value since the document last changed.
   */
  #fresh = new Set<string>();
  #liveKeys: string[] | undefined;

  constructor(source: EntrySource, rules: KeyRules) {
    this.#source = source;
    this.#rules = rules;
  }

  /** Call when these keys of the Automerge document have changed, or any keys, so that cached results are checked again. */
  invalidate(keys?: readonly string[]): void {
    if (keys === undefined) this.#fresh = new Set();
    else for (const key of keys) this.#fresh.delete(key);
    this.#liveKeys = undefined;
  }

  /** The keys of the entries that are not removed. */
  liveKeys(): readonly string[] {
    this.#liveKeys ??= this.#source.keys().filter((key) => this.valuesOf(key).length > 0);
    return this.#liveKeys;
  }

  /** The versions of an entry that no later edit has replaced. There are several after concurrent edits. */
  of(key: string): readonly Version[] {
    return this.#resolve(key).versions;
  }

  /**
   * Returns the values of an entry after its concurrent versions have been merged. If the stored value is malformed
   * (not a list of versions), it is returned wrapped in an object. The callers accept only strings, so the wrapper
   * makes them report the entry as invalid.
   */
  valuesOf(key: string): readonly unknown[] {
    const { stored, versions, texts } = this.#resolve(key);
    return versions.length === 0 ? stored.map((value) => ({ value })) : texts;
  }

  lossesOf(key: string): readonly Loss[] {
    return this.#resolve(key).losses;
  }

  all(): Settings {
    const keys = new Set(this.#source.keys());
    for (const key of this.#resolved.keys()) if (!keys.has(key)) this.#resolved.delete(key);
    return new Map([...keys].flatMap((key) => (this.of(key).length > 0 ? [[key, this.of(key)]] : [])));
  }

  horizon(): number {
    return horizonIn(this.#source);
  }

  #resolve(key: string): Resolved {
    const known = this.#resolved.get(key);
    if (known !== undefined && this.#fresh.has(key)) return known;
    this.#fresh.add(key);
    const stored = this.#source.values(key);
    if (known !== undefined && isDeepStrictEqual(known.stored, stored)) return known;
    const versions = versionsIn(stored);
    const resolved = { stored, versions, ...resolveVersions(versions, this.#rules.of(key)) };
    if (stored.length > 0) this.#resolved.set(key, resolved);
    else this.#resolved.delete(key);
    return resolved;
  }
}

/**
 * Returns the edits that copy all settings into the empty document of a new epoch. A removed entry is copied as a
 * removal marker. If `forgets` is true, only the newest `maxRemovals` markers are copied.
 */
export function compacted(settings: Settings, horizon: number, forgets: boolean): Edit[] {
  const removals = [...settings.values()].flatMap((versions) => removedAt(versions) ?? []);
  const newest = forgets ? removals.sort((a, b) => b - a)[maxRemovals] : undefined;
  const edits = [...settings].flatMap(([key, versions]) =>
    isForgotten(versions, newest) ? [] : { key, value: JSON.stringify(versions) },
  );
  const forgotten = Math.max(horizon, newest ?? 0);
  return forgotten === 0 ? edits : [...edits, { key: horizonKey, value: String(forgotten) }];
}

/**
 * Used when this node switches to the later document epoch of a peer. Returns the edits that add this node's own
 * versions of the settings (`settings`) to the peer's document (`theirs`), so that no local edit is lost. No edit is
 * returned for a version that the peer already has.
 */
export function carriedOver(settings: Settings, theirs: EntrySource): Edit[] {
  const horizon = horizonIn(theirs) || undefined;
  return [...settings].flatMap(([key, own]) => {
    const known = versionsIn(theirs.values(key));
    if (known.length === 0 && isForgotten(own, horizon)) return [];
    const versions = currentVersions([...known, ...own]);
    return isDeepStrictEqual(versions, known) ? [] : { key, value: JSON.stringify(versions) };
  });
}

function versionsIn(stored: readonly unknown[]): Version[] {
  return currentVersions(stored.flatMap((text) => (typeof text === "string" && parseVersions(text)) || []));
}

function horizonIn(source: EntrySource): number {
  return Math.max(0, ...source.values(horizonKey).map((text) => Number(text) || 0));
}

/** The time at which an entry was removed, or undefined if any of the entry's versions has a value. */
function removedAt(versions: readonly Version[]): number | undefined {
  return versions.every(({ text }) => text === null) ? Math.max(...versions.map(({ at }) => at)) : undefined;
}

function isForgotten(versions: readonly Version[], horizon: number | undefined): boolean {
  const at = removedAt(versions);
  return at !== undefined && horizon !== undefined && at <= horizon;
}
