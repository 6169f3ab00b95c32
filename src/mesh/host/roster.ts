import type { PeerId } from "#ids/ids.ts";

/** Where a member can be dialled. If `port` is null or there are no addresses, the member has to dial this node. */
export interface MemberContact {
  readonly peer: PeerId;
  readonly addresses: readonly string[];
  readonly port: number | null;
}

/** The peers that the mesh accepts. The connection gater, the dialer and gossip all use this list. */
export class Roster {
  readonly #self: PeerId;
  readonly #members = new Map<PeerId, MemberContact>();
  readonly #denied = new Set<PeerId>();

  constructor(self: PeerId) {
    this.#self = self;
  }

  /** Sets the full list of members, which may include this node. */
  setMembers(members: ReadonlyMap<PeerId, MemberContact>): void {
    this.#members.clear();
    for (const [peer, contact] of members) {
      if (peer !== this.#self) this.#members.set(peer, contact);
    }
  }

  /**
   * Refuses the peer permanently, even if `setMembers` lists it. The key of a removed member is never accepted again.
   */
  deny(peer: PeerId): void {
    this.#denied.add(peer);
  }

  admits(peer: PeerId): boolean {
    return !this.#denied.has(peer) && this.#members.has(peer);
  }

  /** The contact details of all accepted peers. */
  contacts(): MemberContact[] {
    return [...this.#members.values()].filter(({ peer }) => this.admits(peer));
  }
}
