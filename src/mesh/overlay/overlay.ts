import type { PeerId } from "#ids/ids.ts";
import { hash32 } from "./hash32.ts";
import { Ring } from "./ring.ts";

export interface OverlayOptions {
  /** With up to this many members, including this node, every pair is connected. */
  readonly fullMeshLimit: number;
  /**
   * A large cluster sorts its members into several rings, each in a different pseudo-random order. Each member is
   * linked to its two neighbours in each ring. This is the number of rings.
   */
  readonly rings: number;
}

export const overlayDefaults: OverlayOptions = { fullMeshLimit: 32, rings: 4 };
/** While every pair is linked, this smaller overlay selects the links that carry a heartbeat every second. */
const fastLinks: OverlayOptions = { fullMeshLimit: 9, rings: 2 };

export interface OverlayFacts {
  /** All members, including this node. */
  readonly members: readonly PeerId[];
  readonly voters: readonly PeerId[];
  /** The members that are known to have failed or left. Members whose state is unknown are not included. */
  readonly down: ReadonlySet<PeerId>;
  /** Whether the cluster's format allows slow links. Default: false. */
  readonly allowsSlowLinks?: boolean;
}

const voterSalt = "voter";

/**
 * Determines which members have direct links. Every member computes the overlay from the same inputs, and so knows the
 * links of all other members. In a small cluster, every pair of members is linked. In a large cluster, the members are
 * sorted into several rings by hashes of their PeerIds, and each member is linked to its predecessor and successor in
 * each ring.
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
  readonly #fast: Overlay | undefined;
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
    const hasSlowLinks = facts.allowsSlowLinks && this.full && this.members.size > fastLinks.fullMeshLimit;
    this.#fast = hasSlowLinks ? new Overlay(facts, fastLinks) : undefined;
  }

  get hasSlowLinks(): boolean {
    return this.#fast !== undefined;
  }

  /** Whether `from` sends `to` a heartbeat only every few seconds. */
  isSlow(from: PeerId, to: PeerId): boolean {
    return this.#fast !== undefined && !this.#fast.watchers(from).has(to);
  }

  /**
   * The members that monitor whether `member` is alive. These are the member's neighbours in each ring. If a neighbour
   * is down, the next live member in that ring is included too. A voter is also monitored by all other voters. The
   * relation is symmetric, so `member` monitors the same members.
   */
  watchers(member: PeerId): ReadonlySet<PeerId> {
    const known = this.#watchers.get(member);
    if (known !== undefined) return known;
    const found = this.#findWatchers(member);
    this.#watchers.set(member, found);
    return found;
  }

  /**
   * The members that `member` has a direct link to. These are the members that monitor it (`watchers`), and for a
   * non-voter its assigned voter (`homeVoterOf`). The relation is symmetric, so a voter is also linked to all members
   * that are assigned to it.
   */
  linked(member: PeerId): ReadonlySet<PeerId> {
    const known = this.#linked.get(member);
    if (known !== undefined) return known;
    const found = this.#findLinked(member);
    this.#linked.set(member, found);
    return found;
  }

  /**
   * Whether two members have a direct link. This is cheaper than `linked`, which visits every member to list a voter's
   * links.
   */
  areLinked(a: PeerId, b: PeerId): boolean {
    if (a === b) return false;
    return this.watchers(a).has(b) || this.homeVoterOf(a) === b || this.homeVoterOf(b) === a;
  }

  /**
   * Returns the "home voter" of a non-voter in a large cluster, which is the one voter that the non-voter is assigned a
   * link to. If every member were linked to every voter, each voter would have hundreds of connections. A member can
   * usually reach the other voters through its neighbours. The home voter is chosen by hash among the live voters, so
   * the members of a failed voter are spread over the other voters.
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
        // If the neighbour is down, also link to the next live member beyond it, which closes the ring. Keep the link
        // to the neighbour too, so that no link is missing when the neighbour returns.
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
