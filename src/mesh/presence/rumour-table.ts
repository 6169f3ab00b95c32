import type { PeerId } from "../../ids/ids.ts";
import type { OwnIncarnation } from "./own-incarnation.ts";
import type { PresenceMember } from "./presence-member.ts";
import type { Rumour } from "./rumour.ts";
import { digestsOf, partOf } from "./view-digest.ts";

/** What is told of the members, and what this node has to tell. */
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

  /** Rumours to spread, once. */
  take(): Rumour[] {
    return this.#rumours.splice(0);
  }

  /** From now on that is told of a member. */
  note(member: PresenceMember, latestRumour: Rumour, awake: number): void {
    const isNew = member.latestRumour === undefined || member.latestRumour.kind === "alive";
    if (isNew && latestRumour.kind !== "alive") member.accusedAt = awake;
    member.latestRumour = latestRumour;
  }

  /** A verdict with fewer witnesses than are needed is a suspicion. */
  downgradeUnwitnessed(rumour: Rumour, witnessesNeeded: number): Rumour {
    if (rumour.kind !== "failed") return rumour;
    const named = new Set(rumour.witnesses.filter((peer) => peer !== rumour.peer && this.#isMember(peer)));
    return named.size >= witnessesNeeded ? rumour : { ...rumour, kind: "suspect" };
  }

  /** Of all, this node included, in parts, to compare with others'. */
  digests(): number[] {
    const states = [...this.#members].map(([peer, { latestRumour }]) => [peer, latestRumour?.kind] as const);
    return digestsOf([...states, [this.#own.peer, this.#own.record().kind]]);
  }

  /** Of the members in these parts. */
  records(parts: ReadonlySet<number>): Rumour[] {
    const latestRumour = [...this.#members.values()].flatMap((member) => member.latestRumour ?? []);
    return [this.#own.record(), ...latestRumour].filter(({ peer }) => parts.has(partOf(peer)));
  }

  #isMember(peer: PeerId): boolean {
    return peer === this.#own.peer || this.#members.has(peer);
  }
}
