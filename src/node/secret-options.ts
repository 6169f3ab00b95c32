import { fieldsOf, type Json } from "#ids/json.ts";

/**
 * The value of a Ceph option for display in lists and job results: `(hidden)` if the option's name marks it as a
 * secret.
 */
export function hideSecret(key: string, value: string): string {
  return /(?:password|secret|token|encryption_keys?)$/.test(key) ? "(hidden)" : value;
}

/**
 * Hides the value of a secret Ceph option in a job's result. Earlier versions stored such values in the result, which
 * the web page can read.
 */
export function withoutSecret(result: Json): Json {
  const fields = fieldsOf(result);
  const { key, value } = fields;
  return typeof key === "string" && typeof value === "string"
    ? { ...fields, value: hideSecret(key, value) }
    : result;
}
