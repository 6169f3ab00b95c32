import type { Json } from "#ids/json.ts";

/**
 * A value, split into the fields that are merged independently of each other. The field names appear in conflict
 * reports.
 */
export type Fields = Readonly<Record<string, Json | undefined>>;

/** One of several values that were written concurrently. */
export interface ConcurrentEdit<Value> {
  readonly value: Value;
  /**
   * The names of the fields that this edit changed. A field is listed only if at least one of the other concurrent
   * writers did not know of the change.
   */
  readonly changed: readonly string[];
}

/**
 * How concurrent edits of one entry are merged. Edits of different fields are all kept. If several edits change the
 * same field, the latest edit wins, unless `restrict` chooses otherwise. A removal always wins over a concurrent edit.
 */
export interface MergeRule<Value> {
  split(value: Value): Fields;
  join(fields: Fields): Value;
  /**
   * Determines what it means if a member creates the entry without one of its fields. By default, the member wants the
   * field to be unset. If `isSparse` is true, the member has no preference, so a value that another member concurrently
   * writes to the field wins.
   */
  readonly isSparse?: boolean;
  /**
   * Returns true if the value is derived from another entry. If an edit of a derived value loses a conflict, the owner
   * is not warned, because the conflict is reported for the other entry.
   */
  isDerived?(value: Value): boolean;
  /**
   * Customises the warning that the owner gets when an edit of `field` has lost a conflict. The warning contains a
   * sentence that begins with "The result is". Return the text about this field for that sentence, or null to suppress
   * the warning, or undefined to use the default text.
   */
  explain?(field: string, intended: Json | undefined, inEffect: Json | undefined): string | null | undefined;
  /**
   * Adjusts the merged value to the safe side. The result must not grant more access, or retain less data, than any of
   * the concurrent edits intended.
   */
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
 * A merge rule that treats each property of an object as a separate field. `groups` lists properties that make sense
 * only together. Each group is merged as a single field.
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

/**
 * Returns the candidate values from which a merge rule's `restrict` method chooses the safest value of `field`. These
 * are the entry's complete values in all concurrent edits that changed the field. If no edit changed the field, the
 * only candidate is the merged value (`merged`). A list of fields is treated as one field.
 */
export function rivalsFor<Value>(
  field: string | readonly string[],
  merged: Value,
  edits: readonly ConcurrentEdit<Value>[],
): [Value, ...Value[]] {
  const [first = merged, ...others] = edits.flatMap(({ value, changed }) =>
    [field].flat().some((name) => changed.includes(name)) ? [value] : [],
  );
  return [first, ...others];
}
