import type { PeerId } from "#ids/ids.ts";
import type { PresenceTimings } from "./presence-timings.ts";
import type { Rumour } from "./rumour.ts";

/**
 * The state of a member, as this node sees it.
 * - `alive`: it answers.
 * - `suspect`: it does not answer, or has not answered since this node started.
 * - `failed`: other members cannot reach it either.
 * - `left`: it has announced its shutdown.
 */
export type PresenceState = "alive" | "suspect" | "failed" | "left";

/** Whether a member is known to be down. A member that announced its shutdown stays `left`, and never becomes `failed`. */
export function isOffline(state: PresenceState | undefined): boolean {
  return state === "failed" || state === "left";
}

interface Vote {
  readonly reached: boolean;
  /** When the witness last answered, on the waking clock. */
  readonly at: number;
  /** The start of the period in which the witness has continuously given this same answer, on the waking clock. */
  readonly since: number;
  /** When the witness last reported that it reaches the member. */
  readonly reachedAt: number;
}

/** The failure detector's state for one member. Times are on the waking clock unless stated otherwise. */
export class PresenceMember {
  state: PresenceState = "suspect";
  /** When the member entered `state`, in epoch milliseconds. */
  since: number;
  /** The member's last sign of life, in epoch milliseconds. */
  lastSeen: number | null = null;
  /**
   * The time from which the member's silence counts. That is its last sign of life, the end of the pause that it has
   * announced, or else the time at which this node began to monitor it.
   */
  quietSince: number;
  /** The member's last sign of life. */
  heardAt = Number.NEGATIVE_INFINITY;
  /** The end of the pause that the member's last heartbeat announced. Only a slow link has pauses. */
  pausesUntil = Number.NEGATIVE_INFINITY;
  /** When another member raised an alarm about this member. A sign of life ends the alarm. */
  alarmedAt: number | undefined;
  /** Whether another member has asked about this member since its last sign of life. */
  isAskedAbout = false;
  /** Whether the member has given a sign of life since this node began to monitor it. */
  wasSeen = false;
  /** The member's highest known incarnation, from pings or rumours. */
  incarnation = 0;
  /**
   * The value of `incarnation` when the member's last ping arrived with a lower one, as after a restart with the clock
   * set back. A later rumour does not count, or each refutation would make the other neighbours demand the next one.
   */
  missedIncarnation: number | undefined;
  /** The latest rumour about the member that has not been superseded. */
  latestRumour: Rumour | undefined;
  /** When `latestRumour` last changed from `alive`, or from no rumour, to `suspect`, `failed` or `left`. */
  accusedAt = Number.NEGATIVE_INFINITY;
  /**
   * When this node last got a newer rumour about the member by comparing its presence view with a neighbour's, instead
   * of by gossip. After such a rumour, the member gets more time to refute a failure (`slowRefuteMs`). The field is
   * reset when a `failed` rumour about the member also arrives by gossip.
   */
  pulledAt = Number.NEGATIVE_INFINITY;
  /** When a witness was found to reach the member again, after the member had announced its shutdown. */
  restartedAt = Number.NEGATIVE_INFINITY;
  askedAt = Number.NEGATIVE_INFINITY;
  /**
   * Successive requests about this member go to different witnesses in turn. This counter determines whose turn is
   * next.
   */
  round = 0;
  readonly votes = new Map<PeerId, Vote>();
  /** The witnesses that have abstained once. A witness on a slow link knows the answer when it is asked again. */
  readonly undecided = new Set<PeerId>();

  constructor(since: number, awake: number) {
    this.since = since;
    this.quietSince = awake;
  }

  /** Records a sign of life. */
  hear(now: number, awake: number): void {
    this.lastSeen = now;
    this.heardAt = awake;
    this.quietSince = Math.max(awake, this.pausesUntil);
    this.wasSeen = true;
    this.alarmedAt = undefined;
    this.isAskedAbout = false;
  }

  /**
   * Cancels the member's pause if it has not answered since an alarm. Its silence then includes the time for which the
   * author of the alarm had missed it, so both reach their verdicts together.
   */
  applyAlarm(awake: number, { alarmMs, suspectMs }: PresenceTimings, timeoutFactor: number): void {
    if (this.alarmedAt === undefined || awake - this.alarmedAt < alarmMs * timeoutFactor) return;
    this.quietSince = Math.min(this.quietSince, Math.max(this.heardAt, this.alarmedAt - suspectMs));
  }

  vote(witness: PeerId, reached: boolean | null, awake: number, voteMs: number): void {
    const wasUndecided = this.undecided.delete(witness);
    if (reached === null) {
      if (!wasUndecided) this.undecided.add(witness);
      return;
    }
    const last = this.votes.get(witness);
    const since = last?.reached === reached && awake - last.at <= voteMs ? last.since : awake;
    const reachedAt = reached ? awake : (last?.reachedAt ?? Number.NEGATIVE_INFINITY);
    this.votes.set(witness, { reached, at: awake, since, reachedAt });
  }

  /**
   * Whether the member is alive and only its link to this node is broken. That is the case if a witness has recently
   * reported that it reaches the member, although this node has not heard from the member for a long time. A report
   * from shortly after the member fell silent does not count. The member may be dead, and its last heartbeat may merely
   * have reached the witness later than it reached this node.
   */
  isBehindBrokenLink(awake: number, { failedMs, askMs, voteMs }: PresenceTimings): boolean {
    const earliest = Math.max(this.quietSince + failedMs - askMs, awake - voteMs);
    return this.votes.values().some(({ reachedAt }) => reachedAt >= earliest);
  }

  /** Whether any witness has continuously reached the member for more than `ms`. */
  isReachedFor(ms: number): boolean {
    return this.votes.values().some(({ reached, at, since }) => reached && at - since > ms);
  }

  /**
   * The witnesses that recently reported the member as unreachable, or undefined if any witness recently reached it.
   */
  accusers(awake: number, voteMs: number): PeerId[] | undefined {
    const fresh = [...this.votes].filter(([, { at }]) => awake - at <= voteMs);
    return fresh.some(([, { reached }]) => reached) ? undefined : fresh.map(([witness]) => witness);
  }

  /**
   * Picks up to `limit` witnesses to ask about this member, rotating through `possible`. A witness that reached the
   * member last time is always asked first, because no other witness may be able to reach the member.
   */
  nextWitnesses(possible: readonly PeerId[], limit: number): PeerId[] {
    const start = this.round % possible.length;
    this.round += 1;
    const inTurn = [...possible.slice(start), ...possible.slice(0, start)];
    const reaching = possible.filter((witness) => this.votes.get(witness)?.reached).slice(0, 1);
    return [...new Set([...reaching, ...inTurn])].slice(0, limit);
  }
}
