import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { jsonIn } from "#ids/json.ts";
import type { Fields, MergeRule } from "./merge-rule.ts";

// Each stored value of an entry records which earlier edits of that entry the writer had seen. Two copies of an entry
// can therefore be merged without Automerge's history, so the history can be discarded.

/** Identifies one edit as `COUNTER@ACTOR`. An actor is one run of one daemon, and its counter only increases. */
const editId = z.string().regex(/^\d{1,15}@[0-9a-f]{1,32}$/);

const versionSchema = z.object({
  id: editId,
  /**
   * The version vector, which records the edits of this entry that the writer had seen. It maps each actor (one run of
   * one daemon) to the counter of the last such edit by that actor. The vector includes this edit itself.
   */
  seen: z.record(z.string(), z.int().min(1)),
  /**
   * The ID of the edit that created the entry. There are several IDs if members created the entry concurrently. The
   * list is empty if this version removes the entry.
   */
  created: z.array(editId),
  /** Maps each field that has changed since the entry was created to the ID of the edit that last changed the field. */
  edited: z.record(z.string(), editId),
  /**
   * The time of the edit in epoch milliseconds. A merge uses this time only to choose between concurrent edits of the
   * same field.
   */
  at: z.int().min(0).max(8e15),
  /** The writer's PeerId. Null for an edit that was made before the document's first compaction. */
  by: z.string().nullable(),
  /** The entry's text, or null if the entry was removed. */
  text: z.string().nullable(),
});
export type Version = z.output<typeof versionSchema>;
export type Author = Pick<Version, "id" | "at" | "by">;

/** How the values of one document key are parsed, formatted and merged. */
export interface KeyRule {
  readonly merge: MergeRule<unknown>;
  /** Undefined if the text is not valid. */
  parse(text: string): unknown;
  format(value: unknown): string;
  /**
   * If a rule has this method, concurrent values are not merged. Readers get all concurrent values, the highest rank
   * first.
   */
  rank?(value: unknown, all: readonly unknown[]): number;
  /**
   * True for a value that a daemon wrote automatically. If such a value loses a conflict with a concurrent edit, the
   * owner is not warned.
   */
  isAutomatic?(value: unknown): boolean;
  /** If true, every write counts as creating the entry again. A write then wins over a concurrent removal. */
  readonly recreates?: boolean;
}

/** An edit that a concurrent edit has overruled. */
export interface Loss {
  readonly version: Version;
  /**
   * The fields that this edit set, but that have a different value after the merge. Null if the edit lost to a removal
   * of the entry.
   */
  readonly fields: Fields | null;
  /** The merged value; empty if the entry was removed. */
  readonly inEffect: Fields;
}

export interface Resolution {
  /**
   * The entry's value after the merge. The list is empty for a removed entry. It has several values only if the key's
   * rule has a `rank` method.
   */
  readonly texts: readonly string[];
  readonly losses: readonly Loss[];
}

/** Undefined if the text is not a list of versions. */
export function parseVersions(text: string): Version[] | undefined {
  return z.array(versionSchema).safeParse(jsonIn(text)).data;
}

/**
 * Drops each version that the writer of another version had already seen. The remaining versions are concurrent, and
 * are returned in the same order on every member.
 */
export function currentVersions(versions: readonly Version[]): Version[] {
  if (versions.length < 2) return [...versions];
  const distinct = [...new Map(versions.toSorted(byId).map((one) => [one.id, one])).values()];
  return distinct.filter((one) => !distinct.some((other) => other !== one && hasSeen(other, one.id)));
}

/**
 * Builds the version for a new edit that sets the entry to `text`. The new version supersedes all `current` versions.
 */
export function nextVersion(
  current: readonly Version[],
  text: string | null,
  author: Author,
  rule: KeyRule,
): Version {
  const [counter, actor] = partsOf(author.id);
  const seen = { [actor]: counter };
  for (const [other, last] of current.flatMap((one) => Object.entries(one.seen))) {
    seen[other] = Math.max(last, seen[other] ?? 0);
  }
  const live = liveVersions(current);
  const version = { ...author, seen, edited: {}, text };
  if (text === null) return { ...version, created: [] };
  if (live.length === 0 || rule.recreates) return { ...version, created: [author.id] };

  const fieldsOf = (stored: string | null): Fields => {
    const value = stored === null ? undefined : rule.parse(stored);
    return value === undefined ? {} : rule.merge.split(value);
  };
  const fields = fieldsOf(text);
  const before = new Map(live.map((one) => [one, fieldsOf(one.text)]));
  const edited: Record<string, string> = {};
  for (const name of fieldNames(live, [fields, ...before.values()])) {
    const writers = lastWriters(name, live);
    const isKept = writers.every((one) => isDeepStrictEqual(before.get(one)?.[name], fields[name]));
    const edits = new Set(writers.map((one) => one.edited[name]));
    const [edit] = isKept && edits.size === 1 ? edits : [author.id];
    if (edit !== undefined) edited[name] = edit;
  }
  return { ...version, edited, created: [...new Set(live.flatMap(({ created }) => created))].sort() };
}

/** Merges the current versions of an entry. The result is the same on every member. */
export function resolveVersions(current: readonly Version[], rule: KeyRule): Resolution {
  const live = liveVersions(current).sort((a, b) => b.at - a.at || byId(a, b));
  const removed = current.flatMap((version) =>
    version.text === null || live.includes(version) ? [] : [{ version, fields: null, inEffect: {} }],
  );
  const valid = (live.length < 2 ? [] : live).flatMap((version) => {
    const value = rule.parse(version.text ?? "");
    return value === undefined ? [] : [{ version, value, fields: rule.merge.split(value) }];
  });
  const only = (valid[0]?.version ?? live[0])?.text;
  let resolution: Resolution = { texts: only == null ? [] : [only], losses: [] };
  if (valid.length > 1) resolution = rule.rank ? ranked(valid, rule.rank) : merged(valid, rule);
  const isOwners = ({ version }: Loss): boolean =>
    rule.isAutomatic?.(rule.parse(version.text ?? "")) !== true;
  return { texts: resolution.texts, losses: [...removed, ...resolution.losses].filter(isOwners) };
}

interface Parsed {
  readonly version: Version;
  readonly value: unknown;
  readonly fields: Fields;
}

function ranked(latestFirst: readonly Parsed[], rankIn: NonNullable<KeyRule["rank"]>): Resolution {
  const all = latestFirst.map(({ value }) => value);
  const rank = ({ value }: Parsed): number => rankIn(value, all);
  const [winner, ...others] = latestFirst.toSorted((a, b) => rank(b) - rank(a)) as [Parsed, ...Parsed[]];
  return {
    texts: [...new Set([winner, ...others].map(({ version }) => version.text ?? ""))],
    losses: others
      .filter((other) => rank(other) < rank(winner))
      .map(({ version, fields }) => ({ version, fields, inEffect: winner.fields })),
  };
}

function merged(latestFirst: readonly Parsed[], rule: KeyRule): Resolution {
  const versions = latestFirst.map(({ version }) => version);
  const names = fieldNames(
    versions,
    latestFirst.map(({ fields }) => fields),
  );
  const statesField = (name: string, { version, fields }: Parsed): boolean =>
    !rule.merge.isSparse || fields[name] !== undefined || version.edited[name] !== undefined;
  const writers = new Map(
    names.map((name) => {
      const stating = latestFirst.flatMap((edit) => (statesField(name, edit) ? edit.version : []));
      return [name, lastWriters(name, stating)];
    }),
  );
  const isWriter = (name: string, version: Version): boolean => writers.get(name)?.includes(version) === true;
  const edits = latestFirst.map((edit) => ({
    ...edit,
    changed: names.filter(
      (name) =>
        isWriter(name, edit.version) && versions.some((other) => !knowsField(other, name, edit.version)),
    ),
  }));
  const latest = names
    .map((name) => [name, edits.find(({ version }) => isWriter(name, version))?.fields[name]] as const)
    .filter(([, part]) => part !== undefined);
  const joined = rule.merge.join(Object.fromEntries(latest));
  // Combining the fields of two valid edits can give an invalid value. In that case, use the whole value of the latest
  // edit instead. In both cases, the merge rule's `restrict` method may then adjust the value to the safer choice.
  const text =
    [joined, edits[0]?.value]
      .map((value) => rule.format(rule.merge.restrict?.(value, edits) ?? value))
      .find((candidate) => rule.parse(candidate) !== undefined) ?? rule.format(edits[0]?.value);
  const result = rule.merge.split(rule.parse(text));
  const losses = edits.flatMap(({ version, fields, changed }) => {
    const lost = changed.filter((name) => !isDeepStrictEqual(fields[name], result[name]));
    return lost.length === 0
      ? []
      : { version, fields: Object.fromEntries(lost.map((name) => [name, fields[name]])), inEffect: result };
  });
  return { texts: [text], losses };
}

/**
 * Returns the versions that still give the entry a value. A version that removes the entry is left out. A version that
 * modifies the entry is also left out if another writer has concurrently removed the entry, even if that writer has
 * since created the entry again.
 */
function liveVersions(current: readonly Version[]): Version[] {
  const isUndone = (creation: string): boolean =>
    current.some((other) => hasSeen(other, creation) && !other.created.includes(creation));
  return current.filter(({ text, created }) => text !== null && !created.some(isUndone));
}

/**
 * Returns the versions whose value for the field `name` is still a candidate in the merge. A version is left out if the
 * writer of another version saw that value and then changed the field.
 */
function lastWriters(name: string, versions: readonly Version[]): Version[] {
  const last = versions.filter(
    (one) => !versions.some((other) => knowsField(other, name, one) && !knowsField(one, name, other)),
  );
  return last.length > 0 ? last : [...versions];
}

/** Whether the writer of the version `reader` had seen the edit that set the field `name` in the version `source`. */
function knowsField(reader: Version, name: string, source: Version): boolean {
  const edit = source.edited[name];
  return (edit === undefined ? source.created : [edit]).some((id) => hasSeen(reader, id));
}

function fieldNames(versions: readonly Version[], values: readonly Fields[]): string[] {
  return [...new Set([...values, ...versions.map(({ edited }) => edited)].flatMap(Object.keys))].sort();
}

function hasSeen({ seen }: Version, id: string): boolean {
  const [counter, actor] = partsOf(id);
  return (seen[actor] ?? 0) >= counter;
}

function partsOf(id: string): [counter: number, actor: string] {
  const [counter, actor = ""] = id.split("@");
  return [Number(counter), actor];
}

/**
 * Orders versions by ID, and by content if the IDs are equal. Equal IDs can occur, because two releases of the daemon
 * may convert the same edit from the first epoch differently.
 */
function byId(a: Version, b: Version): number {
  const [left, right] = a.id === b.id ? [JSON.stringify(a), JSON.stringify(b)] : [a.id, b.id];
  return left < right ? -1 : Number(left > right);
}
