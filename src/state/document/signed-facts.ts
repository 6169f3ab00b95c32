import { messageOf } from "#errors/microceph-error.ts";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import { isObject } from "#ids/json.ts";
import { parseBoundedJson } from "./bounded-json.ts";
import type { NodeFacts } from "./cluster-document.ts";
import { firstIssue, maxEntryLength } from "./entry-schemas.ts";
import { nodeFacts } from "./node-facts.ts";

/** Signs with this node's key (Ed25519). */
export type Sign = (bytes: Uint8Array) => Uint8Array;
/** Whether `signature` over `bytes` was made with the key of `peer`. */
export type Verify = (peer: PeerId, bytes: Uint8Array, signature: Uint8Array) => boolean;

export type DecodedFacts =
  { readonly ok: true; readonly facts: NodeFacts } | { readonly ok: false; readonly text: string };

const domain = "microceph document facts 1\n";

/**
 * Encodes a node's facts as one string: the signature in base64, a line feed, and the signed JSON
 * `{cluster, peer, facts}`. The signature covers the exact text, so no canonical form is needed. All facts are in one
 * value, so a merge never mixes two states.
 */
export function encodeFacts(cluster: ClusterId, peer: PeerId, facts: NodeFacts, sign: Sign): string {
  const body = JSON.stringify({ cluster, peer, facts });
  return `${Buffer.from(sign(signedBytes(body))).toString("base64")}\n${body}`;
}

/** Decodes facts, and checks that the node itself signed them for this cluster. Never throws. */
export function decodeFacts(text: string, cluster: ClusterId, peer: PeerId, verify: Verify): DecodedFacts {
  if (text.length > maxEntryLength) return { ok: false, text: `longer than ${maxEntryLength} characters` };
  const end = text.indexOf("\n");
  if (end < 0) return { ok: false, text: "no signature" };
  const body = text.slice(end + 1);
  try {
    if (!verify(peer, signedBytes(body), Buffer.from(text.slice(0, end), "base64"))) {
      return { ok: false, text: "not signed by the node itself" };
    }
    const value = parseBoundedJson(body, maxEntryLength);
    if (!isObject(value)) return { ok: false, text: "no object" };
    if (value.cluster !== cluster || value.peer !== peer)
      return { ok: false, text: "signed for another cluster or another node" };
    const facts = nodeFacts.safeParse(value.facts);
    return facts.success ? { ok: true, facts: facts.data } : { ok: false, text: firstIssue(facts.error) };
  } catch (error) {
    return { ok: false, text: messageOf(error).slice(0, 200) };
  }
}

function signedBytes(body: string): Uint8Array {
  return Buffer.from(domain + body, "utf8");
}
