import type { PeerId } from "../../ids/ids.ts";
import type { Contact } from "../../mesh/lobby/messages.ts";

/** The limit on remembered nodes. Anyone with the cluster's key could present any number of identities. */
const mostRemembered = 64;
/** After this long without a majority of the voters, a member accepts peers by their certificates alone. */
export const strandedMs = 60_000;

/**
 * Remembers the nodes that have presented a certificate of this cluster in a lobby. A certificate does not prove
 * membership, because a removed voter can still sign certificates. Normally a certificate has only two effects: it
 * supplies an address for a member that the journal lists, and it prompts this node to pull the journal.
 *
 * The exception is a "stranded" member, which has not reached a majority of the voters for a minute. A stranded member
 * accepts these nodes as peers, because it could not receive new decisions otherwise. For example, the cluster may have
 * been restored from a backup, or all other members may have been replaced while this node was off. Even a stranded
 * member requires that the certificate leads back to the cluster key that this member knows as current.
 */
export class Introductions {
  readonly #now: () => number;
  readonly #heard = new Map<PeerId, { readonly contact: Contact; readonly keys: ReadonlySet<string> }>();
  #strandedSince: number | null;

  /** `now` is a monotonic clock, in milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
    this.#strandedSince = now();
  }

  /** Remembers a node. `keys` are the cluster's public keys that the node's certificate leads back to. */
  note(contact: Contact, keys: ReadonlySet<string>): void {
    this.#heard.delete(contact.peer);
    this.#heard.set(contact.peer, { contact, keys });
    const [oldest] = this.#heard.keys();
    if (this.#heard.size > mostRemembered && oldest !== undefined) this.#heard.delete(oldest);
  }

  /**
   * Records whether a majority of the voters is reachable. Call it whenever a connection or the voters may have
   * changed.
   */
  reach(majority: boolean): void {
    if (majority) this.#strandedSince = null;
    else this.#strandedSince ??= this.#now();
  }

  get contacts(): Contact[] {
    return [...this.#heard.values()].map(({ contact }) => contact);
  }

  /**
   * The nodes that are accepted as members now. `key` is the cluster's current public key, as far as this node
   * knows.
   */
  members(key: string): Contact[] {
    if (!this.isStranded) return [];
    return [...this.#heard.values()].flatMap(({ contact, keys }) => (keys.has(key) ? [contact] : []));
  }

  get isStranded(): boolean {
    return this.#strandedSince !== null && this.#now() - this.#strandedSince >= strandedMs;
  }
}
