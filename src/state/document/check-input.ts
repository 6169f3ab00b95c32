import type { z } from "zod";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import { parseBoundedJson } from "./bounded-json.ts";
import type { NodeFacts } from "./cluster-document.ts";
import { firstIssue, maxEntryLength } from "./entry-schemas.ts";

/** Parses a value that the daemon is about to write. Throws USAGE if it does not match the schema. */
export function validateInput<T>(schema: z.ZodType<T>, value: unknown, what: string): T {
  const result = schema.safeParse(value);
  if (!result.success) throw new MicrocephError("USAGE", `${what}: ${firstIssue(result.error)}`);
  return result.data;
}

/**
 * Returns the JSON text of an entry unchanged. Throws USAGE if the text is too long or too deeply nested, because
 * members would ignore such an entry when they read the document.
 */
export function validateEntryJson(json: string, what: string): string {
  try {
    parseBoundedJson(json, maxEntryLength);
    return json;
  } catch (error) {
    throw new MicrocephError("USAGE", `${what}: ${messageOf(error)}`, { cause: error });
  }
}

/**
 * The number of characters in an entry that are reserved for the signature of a node's facts and the line feed after
 * it. The number includes a safety margin.
 */
const signatureLength = 128;

/**
 * Throws USAGE if these facts, once signed, would be too large for an entry, so that other members would ignore them.
 */
export function checkFacts(cluster: ClusterId, peer: PeerId, facts: NodeFacts): void {
  const body = validateEntryJson(JSON.stringify({ cluster, peer, facts }), "facts");
  if (body.length > maxEntryLength - signatureLength) throw new MicrocephError("USAGE", "facts: too long");
}
