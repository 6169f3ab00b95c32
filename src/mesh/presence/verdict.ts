import { counted } from "#ids/counted.ts";
import type { PeerId } from "#ids/ids.ts";
import type { PresenceMember } from "./presence-member.ts";
import type { PresenceTimings } from "./presence-timings.ts";
import type { Rumour } from "./rumour.ts";

export interface VerdictFacts {
  /** The current time on the waking clock, in milliseconds. */
  readonly awake: number;
  /** The factor by which poor local health lengthens this node's timeouts. */
  readonly timeoutFactor: number;
  /** The number of available witnesses. */
  readonly witnesses: number;
  readonly timings: PresenceTimings;
}

export interface Verdict {
  readonly to: "failed" | "left";
  readonly reason: string;
  readonly rumour: Rumour;
}

/** Decides whether a suspect member has failed or left. Returns undefined while that is undecided. */
export function verdictOn(peer: PeerId, member: PresenceMember, facts: VerdictFacts): Verdict | undefined {
  const { failedMs, aloneMs, voteMs, witnessesNeeded } = facts.timings;
  const { latestRumour, incarnation } = member;
  if (latestRumour !== undefined && latestRumour.incarnation >= incarnation) {
    if (latestRumour.kind === "failed" || latestRumour.kind === "left") {
      return {
        to: latestRumour.kind,
        reason: "other members report that the member is offline, and it does not answer this node either",
        rumour: latestRumour,
      };
    }
  }
  // Do not declare a member failed if a witness has recently reached it. If only this node's link to the member is
  // broken, this node has long stopped hearing from the member, and the verdict depends on the witnesses alone. Without
  // this check, one late heartbeat between the member and a witness would be enough to make the member `failed`.
  if (member.isBehindBrokenLink(facts.awake, facts.timings)) return undefined;
  const accusers = member.accusers(facts.awake, voteMs);
  if (accusers === undefined || accusers.length < Math.min(witnessesNeeded, facts.witnesses))
    return undefined;
  const silence = facts.awake - member.quietSince;
  if (silence < failedMs * facts.timeoutFactor) return undefined;
  const alone = member.lastSeen === null || accusers.length === 0;
  if (alone && silence < aloneMs) return undefined;
  const reason =
    accusers.length === 0
      ? "the member does not answer, and no other member is available to probe it"
      : `the member is also unreachable from ${counted(accusers.length, "other member")}`;
  return { to: "failed", reason, rumour: { kind: "failed", peer, incarnation, witnesses: accusers } };
}
