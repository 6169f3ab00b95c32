import type { PeerId } from "#ids/ids.ts";
import { isAgreed, lostPartner } from "#node/member/recovery/survivor-plan.ts";
import { Random } from "#test/support/virtual-time.ts";

/** What keeps one of two voters from going on alone where it must not; each can be switched off. */
export interface SurvivorGuards {
  /** It led in the last term. */
  readonly led: boolean;
  /** A majority of all members agrees. */
  readonly agreed: boolean;
}

export const allSurvivorGuards: SurvivorGuards = { led: true, agreed: true };

interface Voter {
  readonly node: number;
  /** Decisions in its log, and how many of them it knows to be made. */
  log: number[];
  known: number;
  term: number;
  /** Kept in memory alone. */
  ledTerm: number | null;
  alone: boolean;
}

const events = 150;
const peerOf = (node: number): PeerId => `peer-${node}` as PeerId;

/**
 * Two voters and some members on links that are cut and mended, with hosts that die and return. Raft is reduced to what
 * counts here: a decision needs both logs, and who follows learns a moment later that it was made. An operator recovers
 * the other voter where most members are, when none of them knows better.
 */
class SurvivorWorld {
  readonly violations: string[] = [];
  readonly #random: Random;
  readonly #guards: SurvivorGuards;
  readonly #members: readonly number[];
  readonly #voters: readonly [Voter, Voter];
  readonly #down = new Set<number>();
  readonly #cut = new Set<string>();
  /** Members that know of a voter which goes on alone. */
  readonly #told = new Set<number>();
  #leader: Voter;
  #made: number[] = [];

  constructor(seed: number, guards: SurvivorGuards) {
    this.#random = new Random(seed);
    this.#guards = guards;
    this.#members = Array.from({ length: this.#random.whole(3, 6) }, (_, node) => node);
    const voter = (node: number): Voter => ({
      ...{ node, log: [], known: 0, term: 1, ledTerm: null, alone: false },
    });
    this.#voters = [voter(0), voter(1)];
    this.#leader = this.#voters[0];
  }

  happen(): void {
    const voter = this.#random.pick(this.#voters);
    const node = this.#random.pick(this.#members);
    const link = this.#link(node, this.#random.pick(this.#members));
    switch (this.#random.whole(0, 9)) {
      case 0:
        this.#cut.add(link);
        break;
      case 1:
        this.#cut.delete(link);
        break;
      case 2:
        this.#down.add(node);
        for (const one of this.#voters) if (one.node === node) one.ledTerm = null;
        break;
      case 3:
        this.#down.delete(node);
        break;
      case 4:
        this.#elect(voter);
        break;
      case 5:
        if (this.#hasQuorum()) for (const one of this.#voters) one.known = one.log.length;
        break;
      case 6:
        this.#survive(voter);
        break;
      case 7:
        this.#operate(voter);
        break;
      default:
        this.#decide();
    }
    if (this.#hasQuorum()) this.#leader.ledTerm = this.#leader.term;
    for (const { alone, node: from } of this.#voters) {
      if (alone) for (const one of this.#members) if (this.#reach(from, one)) this.#told.add(one);
    }
  }

  #link(a: number, b: number): string {
    return `${Math.min(a, b)}-${Math.max(a, b)}`;
  }

  #reach(a: number, b: number): boolean {
    return !this.#down.has(a) && !this.#down.has(b) && (a === b || !this.#cut.has(this.#link(a, b)));
  }

  #hasQuorum(): boolean {
    const [a, b] = this.#voters;
    return !a.alone && !b.alone && this.#reach(a.node, b.node);
  }

  #elect(next: Voter): void {
    if (!this.#hasQuorum()) return;
    // Whoever leads begins with an entry of its own, which shows it all that was decided before.
    for (const one of this.#voters) one.term += 1;
    this.#leader = next;
    next.known = next.log.length;
  }

  #decide(): void {
    if (!this.#hasQuorum()) return;
    const decision = this.#made.length + 1;
    this.#made.push(decision);
    for (const one of this.#voters) {
      if (one !== this.#leader) one.known = one.log.length;
      one.log.push(decision);
    }
    this.#leader.known = this.#leader.log.length;
  }

  /** Members that this voter reaches and that do not reach the other one. */
  #agreeing({ node }: Voter, lost: number): number[] {
    return this.#members.filter((one) => one !== node && this.#reach(node, one) && !this.#reach(one, lost));
  }

  #survive(voter: Voter): void {
    const { node, term } = voter;
    if (this.#down.has(node) || voter.alone || this.#hasQuorum()) return;
    const voters = this.#voters.map((one) => peerOf(one.node));
    const lost = lostPartner(peerOf(node), { voters, term }, this.#guards.led ? voter.ledTerm : term);
    if (lost === null) return;
    const members = this.#members.map(peerOf);
    // Who knows of a later generation does not agree.
    const agreeing = this.#agreeing(voter, 1 - node).filter((one) => !this.#told.has(one));
    if (!isAgreed(peerOf(node), members, new Set(this.#guards.agreed ? agreeing.map(peerOf) : members)))
      return;
    // etcd gives up what it does not know to be decided.
    voter.log = voter.log.slice(0, voter.known);
    const gone = this.#made.filter((decision) => !voter.log.includes(decision));
    if (gone.length > 0) this.violations.push(`n${node} goes on alone without decision ${gone}`);
    this.#goOn(voter);
  }

  #operate(voter: Voter): void {
    const { node } = voter;
    if (this.#down.has(node) || voter.alone || this.#hasQuorum()) return;
    const there = [node, ...this.#agreeing(voter, 1 - node)];
    if (there.length * 2 <= this.#members.length || there.some((one) => this.#told.has(one))) return;
    this.#made = voter.log.slice(0, voter.known);
    this.#goOn(voter);
  }

  #goOn(voter: Voter): void {
    voter.alone = true;
    if (this.#voters.every(({ alone }) => alone)) this.violations.push("both voters go on alone");
  }
}

/** One run from its seed; what must never happen. */
export function survivorStory(seed: number, guards: SurvivorGuards): string[] {
  const world = new SurvivorWorld(seed, guards);
  for (let event = 0; event < events; event += 1) world.happen();
  return world.violations;
}
