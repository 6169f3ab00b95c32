import type { EntryId } from "#ids/ids.ts";

/** The key with the newest record's number and hash. Every write of a record compares this key's mod revision. */
export const headKey = "/microceph/head";
export const recordPrefix = "/microceph/record/";
/**
 * The prefix of the open entries, which a new leader reads all at once. When an entry is closed, it moves to
 * `closedPrefix`.
 */
export const entryPrefix = "/microceph/entry/";
export const closedPrefix = "/microceph/closed/";
export const secretPrefix = "/microceph/secret/";

const digits = 16;

export function recordKey(revision: number): string {
  return `${recordPrefix}${String(revision).padStart(digits, "0")}`;
}

export function entryKey(entry: EntryId): string {
  return `${entryPrefix}${entry}`;
}

export function closedKey(entry: EntryId): string {
  return `${closedPrefix}${entry}`;
}

/** Throws TypeError unless the name consists of letters, digits, dots, hyphens and underscores. */
export function secretKey(name: string): string {
  if (!/^[\w.-]{1,100}$/.test(name)) throw new TypeError(`not a name of a secret: ${name.slice(0, 100)}`);
  return `${secretPrefix}${name}`;
}
