import type { PeerId } from "#ids/ids.ts";
import type { Contact } from "#mesh/lobby/messages.ts";

/**
 * The maximum number of nodes whose certificates are remembered. Without a limit, anyone who has the cluster's key
 * could fill the memory by presenting certificates for any number of identities.
 */
const mostRemembered = 64;
/** After this long without a majority of the voters, a member accepts peers by their certificates alone. */
export const strandedMs = 60_000;

/**
 * Remembers the nodes that have presented a certificate of this cluster in a lobby. A certificate does not prove
 * membership, because a removed voter can still sign certificates. Normally a certificate has only two effects: it
 * supplies an address for a member that the journal lists, and it prompts this node to pull the journal.
 *
 * The exception applies while this node is "stranded", which means that it has not reached a majority of the voters for
 * a minute. For example, the cluster may have been restored from a backup, or all other members may have been replaced
 * while this node was off. A stranded node accepts the remembered nodes as mesh peers, because it could not receive new
 * decisions otherwise. Even then, a certificate must be signed by the cluster key that this node knows as current, or
 * by a successor of that key.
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

  /**
   * Remembers a node that has presented a certificate. `keys` lists the cluster public keys that vouch for the
   * certificate, either directly or through a chain of successor keys.
   */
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
   * The nodes that are accepted as members on the strength of their certificates alone. The list is empty unless this
   * node has been cut off from a majority of the voters for `strandedMs`. `key` is the cluster's current public key, as
   * far as this node knows.
   */
  members(key: string): Contact[] {
    if (!this.isStranded) return [];
    return [...this.#heard.values()].flatMap(({ contact, keys }) => (keys.has(key) ? [contact] : []));
  }

  get isStranded(): boolean {
    return this.#strandedSince !== null && this.#now() - this.#strandedSince >= strandedMs;
  }
}
