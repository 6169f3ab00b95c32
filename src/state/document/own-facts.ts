import type { ClusterId, PeerId } from "#ids/ids.ts";
import type { NodeFacts } from "./cluster-document.ts";
import { keyOf } from "./entries.ts";
import type { Replica } from "./replica.ts";
import { encodeFacts, type Sign } from "./signed-facts.ts";

interface Owner {
  readonly self: PeerId;
  readonly cluster: ClusterId;
}

interface OwnFactsDeps {
  readonly sign: Sign;
  readonly now: () => number;
}

/**
 * Writes this node's facts to the document. It remembers the encoded facts, so that it can detect when they are
 * overwritten.
 */
export class OwnFacts {
  readonly #owner: Owner;
  readonly #deps: OwnFactsDeps;
  #text: string | undefined;

  constructor(owner: Owner, deps: OwnFactsDeps) {
    this.#owner = owner;
    this.#deps = deps;
  }

  /** Signs and writes the facts, unless they differ from the `stored` facts only in `updatedAt`. */
  write(replica: Replica, facts: NodeFacts, stored: NodeFacts | undefined): void {
    const { self, cluster } = this.#owner;
    const key = keyOf.node(self);
    const [current, ...rivals] = replica.values(key);
    if (
      stored !== undefined &&
      sameFacts(stored, facts) &&
      typeof current === "string" &&
      rivals.length === 0
    ) {
      this.#text = current;
      return;
    }
    // If the entry has conflicting values, this write must replace them all. Automerge ignores a write that repeats the
    // current value, so set `updatedAt` to the current time to make the value different.
    const distinct =
      rivals.length === 0 ? facts : { ...facts, updatedAt: new Date(this.#deps.now()).toISOString() };
    const text = encodeFacts(cluster, self, distinct, this.#deps.sign);
    replica.change([{ key, value: text }]);
    this.#text = text;
  }

  /**
   * Whether the document's entry for this node's facts differs from what this node last wrote. Another member, or an
   * earlier run of this daemon, has then written to the entry.
   */
  wereReplacedIn(replica: Replica): boolean {
    if (this.#text === undefined) return false;
    const values = replica.values(keyOf.node(this.#owner.self));
    return values.length !== 1 || values[0] !== this.#text;
  }
}

function sameFacts(a: NodeFacts, b: NodeFacts): boolean {
  return JSON.stringify({ ...a, updatedAt: "" }) === JSON.stringify({ ...b, updatedAt: "" });
}
