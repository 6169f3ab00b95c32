import type { z } from "zod";
import type { Json } from "#ids/json.ts";
import type { MergeRule } from "./merge-rule.ts";
import { oncePerVersion } from "./once-per-version.ts";

/** The document entries that features define for themselves, by key. */
type Services = Readonly<Record<string, Json>>;

export interface WritesServices {
  setService(key: string, value: Json): void;
}

export interface EntrySpec<Value> {
  /**
   * The key of the entry in the document. If this kind has many entries, `key` ends with a dot, and each entry is
   * stored under `key` followed by the entry's ID.
   */
  readonly key: string;
  readonly schema: z.ZodType<Value>;
  /**
   * How concurrent edits are merged. Use `observed` for an entry in which a member reports a finding or its progress.
   * An observed entry is durable and replicated, but has no history, and the latest write wins.
   */
  readonly merge: MergeRule<Value> | "observed";
  /**
   * The name of the entry in messages to the owner, for example `the share photos`. An observed entry needs no title.
   */
  title?(value: Value, id: string): string;
  /**
   * Derives an entry's ID from the entry's value. A value that is stored under a different ID is treated as invalid.
   */
  idOf?(value: Value): string;
}

/**
 * One kind of entry that a feature stores in the document. The feature must list the kind in its `entries` property.
 * The document then merges concurrent edits by the kind's rule, and reports entries of this kind that cannot be parsed.
 */
export class EntryKind<Value = unknown> {
  readonly spec: EntrySpec<Value>;
  /** The document never changes a stored object, so each object is validated once. */
  readonly #parsed = new WeakMap<object, Value | undefined>();

  constructor(spec: EntrySpec<Value>) {
    this.spec = spec;
  }

  keyOf(id = ""): string {
    return this.spec.key + id;
  }

  /** The ID of an entry of this kind; null if the key belongs to another kind. */
  idIn(key: string): string | null {
    const { key: own } = this.spec;
    return key === own || (own.endsWith(".") && key.startsWith(own)) ? key.slice(own.length) : null;
  }

  /** Undefined if there is no valid entry. The value is frozen, because all readers share it. */
  get(services: Services, id = ""): Value | undefined {
    const stored = services[this.keyOf(id)];
    const value = stored === undefined ? undefined : this.#parse(stored);
    return value !== undefined && this.#belongsUnder(value, id) ? value : undefined;
  }

  /** The valid entries, by ID. */
  all(services: Services): ReadonlyMap<string, Value> {
    return this.#all(services);
  }

  readonly #all = oncePerVersion((services) => {
    const entries = new Map<string, Value>();
    for (const key of Object.keys(services)) {
      const id = this.idIn(key);
      const value = id === null ? undefined : this.get(services, id);
      if (id !== null && value !== undefined) entries.set(id, value);
    }
    return entries;
  });

  /**
   * Stores an entry, or removes the entry if `value` is null. `id` may be omitted if `spec.idOf` derives it from the
   * value.
   */
  put(document: WritesServices, value: Value | null, id?: string): void {
    const implied = value === null ? undefined : this.spec.idOf?.(value);
    document.setService(this.keyOf(id ?? implied), value as Json);
  }

  remove(document: WritesServices, id = ""): void {
    document.setService(this.keyOf(id), null);
  }

  #belongsUnder(value: Value, id: string): boolean {
    return (this.spec.idOf?.(value) ?? id) === id;
  }

  #parse(stored: Json): Value | undefined {
    const parse = (): Value | undefined => frozen(this.spec.schema.safeParse(stored).data);
    return typeof stored === "object" && stored !== null
      ? this.#parsed.getOrInsertComputed(stored, parse)
      : parse();
  }
}

function frozen<Value>(value: Value): Value {
  if (typeof value === "object" && value !== null) for (const part of Object.values(value)) frozen(part);
  return Object.freeze(value);
}
