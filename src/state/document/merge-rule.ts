import type { Json } from "../../ids/json.ts";

/** The parts of a value that are merged independently of each other, by the names that the owner is shown. */
export type Fields = Readonly<Record<string, Json | undefined>>;

/** One of several values that were written concurrently. */
export interface ConcurrentEdit<Value> {
  readonly value: Value;
  /** The fields that this edit has changed without the knowledge of the others. */
  readonly changed: readonly string[];
}

/**
 * How concurrent edits of one entry are merged. Edits of different fields all survive. Of several edits of one field
 * the latest wins, unless `restrict` chooses otherwise. A removal always wins over a concurrent edit.
 */
export interface MergeRule<Value> {
  split(value: Value): Fields;
  join(fields: Fields): Value;
  /**
   * True if a field that is absent when an entry is created counts as unspecified, so that a concurrent value for it
   * wins.
   */
  readonly isSparse?: boolean;
  /** True for a value that is derived from another entry. Only the loss of that other entry's edit is reported. */
  isDerived?(value: Value): boolean;
  /**
   * Returns the end of the sentence "The result is …" for a field whose edit has lost. Null suppresses the report, and
   * undefined selects the default text.
   */
  explain?(field: string, intended: Json | undefined, inEffect: Json | undefined): string | null | undefined;
  /** Corrects the merged value, so that it neither widens access nor keeps less data than an edit intended. */
  restrict?(merged: Value, edits: readonly ConcurrentEdit<Value>[]): Value;
}

/** A merge rule that treats the whole value as a single field. */
export function wholeValue<Value>(restrict?: MergeRule<Value>["restrict"]): MergeRule<Value> {
  return {
    split: (value) => ({ value: value as Json }),
    join: ({ value }) => value as Value,
    ...(restrict && { restrict }),
  };
}

/**
 * A merge rule that treats each property as a field. The properties of a group make sense only together, and form one
 * field.
 */
export function byProperty<Value extends object>(
  groups: Readonly<Record<string, readonly (keyof Value & string)[]>> = {},
  restrict?: MergeRule<Value>["restrict"],
): MergeRule<Value> {
  const groupOf = (name: string): string | undefined =>
    Object.keys(groups).find((group) => groups[group]?.some((member) => member === name));
  return {
    split: (value) => {
      const fields: Record<string, Json> = {};
      for (const [name, part] of Object.entries(value) as [string, Json][]) {
        const group = groupOf(name);
        if (group === undefined) fields[name] = part;
        else fields[group] = { ...(fields[group] as object | undefined), [name]: part };
      }
      return fields;
    },
    join: (fields) =>
      Object.fromEntries(
        Object.entries(fields).flatMap(([name, part]) =>
          Object.hasOwn(groups, name) ? Object.entries(part as object) : [[name, part]],
        ),
      ) as Value,
    ...(restrict && { restrict }),
  };
}

/** The values of the edits that have changed a field, or just the merged value if no edit has. */
export function rivalsFor<Value>(
  field: string,
  merged: Value,
  edits: readonly ConcurrentEdit<Value>[],
): [Value, ...Value[]] {
  const [first = merged, ...others] = edits.flatMap(({ value, changed }) =>
    changed.includes(field) ? [value] : [],
  );
  return [first, ...others];
}
