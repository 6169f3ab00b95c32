import type { PeerId } from "#ids/ids.ts";
import { hash32 } from "./hash32.ts";

/** The members in a circular order, sorted by their salted hashes. */
export class Ring {
  readonly #order: readonly PeerId[];
  readonly #positions: ReadonlyMap<PeerId, number>;

  constructor(members: Iterable<PeerId>, salt: string) {
    const hashed = [...members].map((peer) => ({ peer, hash: hash32(salt, peer) }));
    hashed.sort((a, b) => a.hash - b.hash || (a.peer < b.peer ? -1 : 1));
    this.#order = hashed.map(({ peer }) => peer);
    this.#positions = new Map(this.#order.map((peer, position) => [peer, position]));
  }

  /** The first matching member after (1) or before (-1) `peer`, or undefined if no other member matches. */
  from(peer: PeerId, direction: 1 | -1, matches: (peer: PeerId) => boolean = () => true): PeerId | undefined {
    const position = this.#positions.get(peer);
    if (position === undefined) return undefined;
    const count = this.#order.length;
    for (let step = 1; step < count; step += 1) {
      const other = this.#order[(position + direction * step + step * count) % count];
      if (other !== undefined && matches(other)) return other;
    }
    return undefined;
  }
}
