import type { PeerId } from "../../ids/ids.ts";
import type { PresenceTimings } from "./presence-timings.ts";
import type { Rumour } from "./rumour.ts";

/**
 * alive: it answers. suspect: it does not, or has not since this node started. failed: others don't reach it
 * either. left: it said goodbye.
 */
export type PresenceState = "alive" | "suspect" | "failed" | "left";

/** Whether a member is known to be down. A member that announced its shutdown stays `left`, and never becomes `failed`. */
export function isOffline(state: PresenceState | undefined): boolean {
  return state === "failed" || state === "left";
}

interface Vote {
  readonly reached: boolean;
  /** Waking clock. */
  readonly at: number;
  /** Since when the witness has said the same without a gap. */
  readonly since: number;
  /** When the witness last said that it reaches the member. */
  readonly reachedAt: number;
}

/** What the core knows of one member. Times without a unit are of the waking clock. */
export class PresenceMember {
  state: PresenceState = "suspect";
  /** Milliseconds since the epoch. */
  since: number;
  /** Milliseconds since the epoch. */
  lastSeen: number | null = null;
  /** Its last sign of life, or since when this node watches it. */
  quietSince: number;
  /** Whether it gave a sign of life since this node watches it. */
  wasSeen = false;
  /** The highest that it was heard of or seen in. */
  incarnation = 0;
  /** That of its last ping; lower, when its clock was set back between two runs. */
  lastPingIncarnation: number | undefined;
  /** What was last told of it, and holds. */
  latestRumour: Rumour | undefined;
  /** Since when that is no longer that it is there. */
  accusedAt = Number.NEGATIVE_INFINITY;
  /** When a comparison replaced an earlier rumour, unless gossip has confirmed the failure since. */
  pulledAt = Number.NEGATIVE_INFINITY;
  askedAt = Number.NEGATIVE_INFINITY;
  /** Start of the rotation among witnesses. */
  round = 0;
  readonly votes = new Map<PeerId, Vote>();

  constructor(since: number, awake: number) {
    this.since = since;
    this.quietSince = awake;
  }

  vote(witness: PeerId, reached: boolean, awake: number, voteMs: number): void {
    const last = this.votes.get(witness);
    const since = last?.reached === reached && awake - last.at <= voteMs ? last.since : awake;
    const reachedAt = reached ? awake : (last?.reachedAt ?? Number.NEGATIVE_INFINITY);
    this.votes.set(witness, { reached, at: awake, since, reachedAt });
  }

  /**
   * Whether a witness has recently reached the member, long after it fell silent here. An earlier testimony proves nothing:
   * the witness may only have received a dead member's last heartbeat later than this node.
   */
  isBehindBrokenLink(awake: number, { failedMs, askMs, voteMs }: PresenceTimings): boolean {
    const earliest = Math.max(this.quietSince + failedMs - askMs, awake - voteMs);
    return this.votes.values().some(({ reachedAt }) => reachedAt >= earliest);
  }

  /** Whether a witness has gone on reaching it for longer than that. */
  isReachedFor(ms: number): boolean {
    return this.votes.values().some(({ reached, at, since }) => reached && at - since > ms);
  }

  /** Fresh votes: who says that it does not answer, or undefined when somebody reaches it. */
  accusers(awake: number, voteMs: number): PeerId[] | undefined {
    const fresh = [...this.votes].filter(([, { at }]) => awake - at <= voteMs);
    return fresh.some(([, { reached }]) => reached) ? undefined : fresh.map(([witness]) => witness);
  }

  /** Up to `most` of them, beginning with the next each time, after one that reached it: it may be the only one. */
  nextWitnesses(possible: readonly PeerId[], limit: number): PeerId[] {
    const start = this.round % possible.length;
    this.round += 1;
    const inTurn = [...possible.slice(start), ...possible.slice(0, start)];
    const reaching = possible.filter((witness) => this.votes.get(witness)?.reached).slice(0, 1);
    return [...new Set([...reaching, ...inTurn])].slice(0, limit);
  }
}
