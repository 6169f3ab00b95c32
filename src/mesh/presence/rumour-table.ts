import type { PeerId } from "#ids/ids.ts";
import type { OwnIncarnation } from "./own-incarnation.ts";
import type { PresenceMember } from "./presence-member.ts";
import type { Rumour } from "./rumour.ts";
import { digestsOf, partOf } from "./view-digest.ts";

/** Tracks the latest rumour about each member, and queues the rumours that this node has to spread. */
export class RumourTable {
  readonly #own: OwnIncarnation;
  readonly #members: ReadonlyMap<PeerId, PresenceMember>;
  #rumours: Rumour[] = [];

  constructor(own: OwnIncarnation, members: ReadonlyMap<PeerId, PresenceMember>) {
    this.#own = own;
    this.#members = members;
  }

  spread(rumour: Rumour): void {
    this.#rumours.push(rumour);
  }

  /** Returns the queued rumours, and empties the queue. */
  take(): Rumour[] {
    return this.#rumours.splice(0);
  }

  /**
   * Stores the latest rumour about a member. If the rumour says that the member is suspect or down, and the previous
   * rumour did not, the current time is stored in `accusedAt`.
   */
  note(member: PresenceMember, latestRumour: Rumour, awake: number): void {
    const isNew = member.latestRumour === undefined || member.latestRumour.kind === "alive";
    if (isNew && latestRumour.kind !== "alive") member.accusedAt = awake;
    member.latestRumour = latestRumour;
  }

  /** Downgrades a `failed` rumour to `suspect` if it names too few witnesses. */
  downgradeUnwitnessed(rumour: Rumour, witnessesNeeded: number): Rumour {
    if (rumour.kind !== "failed") return rumour;
    const named = new Set(rumour.witnesses.filter((peer) => peer !== rumour.peer && this.#isMember(peer)));
    return named.size >= witnessesNeeded ? rumour : { ...rumour, kind: "suspect" };
  }

  /**
   * Digests of the presence of all members, including this node, for comparing views with a neighbour. The members are
   * hashed into groups, and each group has one digest.
   */
  digests(): number[] {
    const states = [...this.#members].map(([peer, { latestRumour }]) => [peer, latestRumour?.kind] as const);
    return digestsOf([...states, [this.#own.peer, this.#own.record().kind]]);
  }

  /**
   * The latest rumour about each member in the given hash groups. `parts` holds indexes into the result of `digests`.
   */
  records(parts: ReadonlySet<number>): Rumour[] {
    const latestRumour = [...this.#members.values()].flatMap((member) => member.latestRumour ?? []);
    return [this.#own.record(), ...latestRumour].filter(({ peer }) => parts.has(partOf(peer)));
  }

  #isMember(peer: PeerId): boolean {
    return peer === this.#own.peer || this.#members.has(peer);
  }
}
