import type { PeerId } from "../../ids/ids.ts";
import { hash32 } from "./hash32.ts";
import { Ring } from "./ring.ts";

export interface OverlayOptions {
  /** With up to this many members, including this node, every pair is connected. */
  readonly fullMeshLimit: number;
  /** The number of rings in a larger cluster. Each member has two neighbours in each ring. */
  readonly rings: number;
}

export const overlayDefaults: OverlayOptions = { fullMeshLimit: 32, rings: 4 };

export interface OverlayFacts {
  /** All members, including this node. */
  readonly members: readonly PeerId[];
  readonly voters: readonly PeerId[];
  /** The members that are known to have failed or left. Members whose state is unknown are not included. */
  readonly down: ReadonlySet<PeerId>;
}

const voterSalt = "voter";

/**
 * Determines which members have direct links. Every member computes it from the same facts, and so knows the links of
 * all others. In a small cluster, every pair is linked. In a large cluster, hashed PeerIds order the members into
 * rings, and each member is linked to its predecessor and successor in each ring.
 *
 * One ring already connects all members. Several rings form a random regular graph, which has short paths, and in which
 * adding or removing a member changes only a few links.
 */
export class Overlay {
  readonly members: ReadonlySet<PeerId>;
  readonly voters: ReadonlySet<PeerId>;
  /** Whether every pair is linked. */
  readonly full: boolean;
  readonly #down: ReadonlySet<PeerId>;
  readonly #liveVoters: readonly PeerId[];
  readonly #rings: readonly Ring[];
  readonly #watchers = new Map<PeerId, ReadonlySet<PeerId>>();
  readonly #linked = new Map<PeerId, ReadonlySet<PeerId>>();

  constructor(facts: OverlayFacts, options: OverlayOptions = overlayDefaults) {
    this.members = new Set(facts.members);
    this.voters = new Set(facts.voters.filter((peer) => this.members.has(peer)));
    this.full = this.members.size <= options.fullMeshLimit;
    this.#down = facts.down;
    this.#liveVoters = [...this.voters].filter((peer) => !this.#down.has(peer));
    const salts = Array.from({ length: options.rings }, (_, index) => `ring ${index}`);
    this.#rings = this.full ? [] : salts.map((salt) => new Ring(this.members, salt));
  }

  /**
   * The members that monitor this member and are monitored by it. These are its ring neighbours, the next live member
   * beyond a neighbour that is down, and, for a voter, the other voters. The relation is symmetric.
   */
  watchers(member: PeerId): ReadonlySet<PeerId> {
    const known = this.#watchers.get(member);
    if (known !== undefined) return known;
    const found = this.#findWatchers(member);
    this.#watchers.set(member, found);
    return found;
  }

  /**
   * The members to which this member has a direct link: its watchers and its home voter. The relation is symmetric, so
   * a voter's set includes all members that it is the home voter of.
   */
  linked(member: PeerId): ReadonlySet<PeerId> {
    const known = this.#linked.get(member);
    if (known !== undefined) return known;
    const found = this.#findLinked(member);
    this.#linked.set(member, found);
    return found;
  }

  /** Whether two members have a direct link. This avoids computing all links of a voter. */
  areLinked(a: PeerId, b: PeerId): boolean {
    if (a === b) return false;
    return this.watchers(a).has(b) || this.homeVoterOf(a) === b || this.homeVoterOf(b) === a;
  }

  /**
   * The one voter to which a non-voter has a link. More links would add hundreds of connections on each voter, and the
   * member's neighbours usually reach other voters. While that voter is down, the next in the member's hash order is
   * used.
   */
  homeVoterOf(member: PeerId): PeerId | undefined {
    if (this.full || this.voters.has(member) || !this.members.has(member)) return undefined;
    let best: { voter: PeerId; weight: number } | undefined;
    for (const voter of this.#liveVoters) {
      const weight = hash32(voterSalt, `${member}${voter}`);
      if (best === undefined || weight > best.weight) best = { voter, weight };
    }
    return best?.voter;
  }

  #findWatchers(member: PeerId): ReadonlySet<PeerId> {
    const found = new Set<PeerId>();
    if (!this.members.has(member)) return found;
    if (this.full) for (const peer of this.members) found.add(peer);
    const up = (peer: PeerId): boolean => !this.#down.has(peer);
    for (const ring of this.#rings) {
      for (const direction of [1, -1] as const) {
        const next = ring.from(member, direction);
        if (next === undefined) continue;
        found.add(next);
        // The members on both sides of a failed member link to each other, which closes the ring. They keep their links
        // to the failed member, so no link is missing when it returns.
        if (up(member) && !up(next)) {
          const beyond = ring.from(member, direction, up);
          if (beyond !== undefined) found.add(beyond);
        }
      }
    }
    if (this.voters.has(member)) for (const voter of this.voters) found.add(voter);
    found.delete(member);
    return found;
  }

  #findLinked(member: PeerId): ReadonlySet<PeerId> {
    const watchers = this.watchers(member);
    if (this.full) return watchers;
    const found = new Set(watchers);
    const home = this.homeVoterOf(member);
    if (home !== undefined) found.add(home);
    if (this.voters.has(member)) {
      for (const peer of this.members) if (this.homeVoterOf(peer) === member) found.add(peer);
    }
    return found;
  }
}
