import type { ClusterId, PeerId } from "../../ids/ids.ts";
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

/** Writes this node's entry in the document, and remembers the text that it last found or wrote there. */
export class OwnFacts {
  readonly #owner: Owner;
  readonly #deps: OwnFactsDeps;
  #text: string | undefined;

  constructor(owner: Owner, deps: OwnFactsDeps) {
    this.#owner = owner;
    this.#deps = deps;
  }

  /** Writes nothing if the `stored` facts differ only in their time. */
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
    // Automerge ignores a write of an equal value, which would leave the concurrent values in place. Change the time to
    // force it.
    const distinct =
      rivals.length === 0 ? facts : { ...facts, updatedAt: new Date(this.#deps.now()).toISOString() };
    const text = encodeFacts(cluster, self, distinct, this.#deps.sign);
    replica.change([{ key, value: text }]);
    this.#text = text;
  }

  /** Whether another member, or an earlier run of this node, has put something else under this node's key. */
  wereReplacedIn(replica: Replica): boolean {
    if (this.#text === undefined) return false;
    const values = replica.values(keyOf.node(this.#owner.self));
    return values.length !== 1 || values[0] !== this.#text;
  }
}

function sameFacts(a: NodeFacts, b: NodeFacts): boolean {
  return JSON.stringify({ ...a, updatedAt: "" }) === JSON.stringify({ ...b, updatedAt: "" });
}
