import { counted } from "../../ids/counted.ts";
import type { Handle, PeerId } from "../../ids/ids.ts";
import { compareRanks } from "./compare-ranks.ts";
import { spread } from "./quorum-candidates.ts";

/** What the planner of the quorum knows of one member. */
export interface QuorumMember {
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly zone: string | null;
  readonly alive: boolean;
  /** Number of the admitting decision: older members are preferred. */
  readonly admitted: number;
  /** It is to leave the cluster: `moving` while it works, `dead` when it is gone for good. */
  readonly leaving: Leaving | null;
  /** Its vote and monitor are to go to others, or those of others to it. */
  readonly rolePreference: QuorumSpec | null;
  /** It has been away for longer than the grace time: its vote and monitor are for others to take. */
  readonly lost: boolean;
  /** It has been there for long enough to take the place of one that is lost. */
  readonly steady: boolean;
  /** It is in maintenance, and may be switched off at any moment. */
  readonly maintained?: boolean;
  /** Null if it has no address in the public network, and so cannot run a monitor. */
  readonly address?: string | null;
}

type Members = readonly QuorumMember[];
export type Leaving = "moving" | "dead";
export type QuorumSpec = "away" | "preferred";

export interface QuorumFacts {
  /** The holder of the lease: it cannot take its own vote away. */
  readonly self: PeerId;
  readonly members: Members;
  /** Voters of etcd; a learner is not one yet. */
  readonly voters: readonly PeerId[];
  /** Monitors in Ceph's monmap; null while Ceph is not there or does not answer. */
  readonly monitors: readonly Handle[] | null;
  /** No monitor goes with a vote, so votes do not wait for Ceph. */
  readonly votesOnly?: boolean;
  /** Monitors in quorum. */
  readonly monitorsInQuorum: readonly Handle[];
  /** Monitors that have been out of quorum for longer than the grace time. */
  readonly monitorsLost: readonly Handle[];
}

export interface QuorumStep {
  /** A vote or a monitor that is given, or (`…-out`) taken away. */
  readonly kind: "voter" | "monitor" | "voter-out" | "monitor-out";
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly reason: string;
}

export interface QuorumPlan {
  /** Voters, and monitors, wanted for this many members. */
  readonly target: number;
  /** The one next change, or null. */
  readonly next: QuorumStep | null;
  /** A monitor for one that has its vote, or is about to get it, to be given while votes are still given. */
  readonly beside: QuorumStep | null;
  /** Why there is, or is not, a next change. */
  readonly reasons: readonly string[];
  /** The holder of the lease is to lose its vote: another must hold the lease first. */
  readonly handOver: boolean;
}

/** Why monitors are not planned while nothing is known of them. */
export const monitorsSilent = "Ceph's monitors do not answer yet";

/** Voters and monitors for a number of members: 1 for one or two, 3 from three, 5 from seven. */
export function quorumSize(members: number): number {
  if (members >= 7) return 5;
  return members >= 3 ? 3 : 1;
}

/** Whether it may get a vote or monitor, and keep one while others have theirs. */
const mayServe = ({ leaving, rolePreference }: QuorumMember): boolean =>
  leaving === null && rolePreference !== "away";

/**
 * The next single change of the voters or the monitors. Both come from one plan (monitors run where voters are). The
 * votes and monitors of the dead go first, because they cost tolerance as long as they count. Then others are given:
 * votes, and monitors to those who have theirs or get it next; growing starts only when enough members are alive to reach
 * an odd count, because an even count tolerates nothing more. One that is lost gives up what it has when another can take
 * it, one at a time. What those have who leave or give way, and what is too much, is taken last and in reverse order. No
 * step leaves fewer than a majority of the remaining voters or monitors alive.
 */
export function planQuorum(facts: QuorumFacts): QuorumPlan {
  const staying = facts.members.filter((member) => member.leaving === null);
  const target = quorumSize(staying.length);
  const reasons: string[] = [];
  for (const { handle, alive, leaving } of facts.members) {
    if (leaving === "dead" && alive) reasons.push(`${handle} is online, so it cannot be removed with --dead`);
  }
  const planned = (next: QuorumStep | null, beside: QuorumStep | null = null): QuorumPlan => ({
    target,
    next,
    beside,
    reasons,
    handOver: false,
  });
  const buried = takeFromDead(facts, reasons);
  if (buried) return planned(buried);

  const entitled = staying.filter(mayServe);
  const incumbents = entitled.filter((member) => facts.voters.includes(member.peer));
  const free = entitled.filter((member) => member.alive && !facts.voters.includes(member.peer));
  if (incumbents.length < target) {
    const coming = comingVoters(incumbents, free, target, reasons);
    const [first] = coming;
    if (first) {
      const { peer, handle } = first;
      const reason = `a cluster of ${counted(staying.length, "member")} needs ${counted(target, "voter")} and has ${incumbents.length}`;
      const beside = monitorBeside(facts, entitled, staying.length, coming, target);
      return planned({ kind: "voter", peer, handle, reason }, beside);
    }
  } else {
    const step = takeVoteFromLost(facts, incumbents, free, reasons);
    if (step) return planned(step);
  }
  if (facts.monitors === null && !facts.votesOnly) {
    reasons.push(monitorsSilent);
    return planned(null);
  }
  const monitors =
    facts.monitors &&
    (growMonitors(facts, entitled, staying.length, facts.monitors, target, reasons) ??
      takeLostMonitor(facts, entitled, facts.monitors, target, reasons) ??
      shrinkMonitors(facts, facts.monitors, target, reasons));
  if (monitors) return planned(monitors);
  const voter = voterTooMany(facts, facts.monitors ?? [], target, reasons);
  if (voter?.peer === facts.self) {
    reasons.push(
      "the leader cannot give up its voter role until it has handed the leadership to another voter",
    );
    return { ...planned(null), handOver: true };
  }
  if (!voter && facts.monitors && reasons.length === 0)
    reasons.push(
      `the cluster has the ${counted(target, "voter")} and ${counted(target, "monitor")} that it needs`,
    );
  return planned(voter);
}

const isMajority = (alive: number, all: number): boolean => alive * 2 > all;

/** Whether those who are left without this one can decide: a majority of them is there. */
function decideWithout(
  facts: QuorumFacts,
  kind: "voter" | "monitor",
  { peer, handle }: QuorumMember,
): boolean {
  if (kind === "monitor") {
    const left = (facts.monitors ?? []).filter((name) => name !== handle);
    return isMajority(left.filter((name) => facts.monitorsInQuorum.includes(name)).length, left.length);
  }
  const left = facts.voters.filter((voter) => voter !== peer);
  const alive = facts.members.filter((member) => member.alive && left.includes(member.peer));
  return isMajority(alive.length, left.length);
}

function takeFromDead(facts: QuorumFacts, reasons: string[]): QuorumStep | null {
  const dead = facts.members.filter(({ leaving, alive }) => leaving === "dead" && !alive);
  for (const member of dead) {
    const { peer, handle } = member;
    const reason = `${handle} was declared dead and is being removed from the cluster`;
    const roles = [
      { kind: "monitor", has: facts.monitors?.includes(handle) ?? false },
      { kind: "voter", has: facts.voters.includes(peer) },
    ] as const;
    for (const { kind, has } of roles) {
      if (!has) continue;
      if (decideWithout(facts, kind, member)) return { kind: `${kind}-out`, peer, handle, reason };
      reasons.push(`the ${kind} ${handle} cannot be removed: the remaining ${kind}s would have no quorum`);
    }
  }
  return null;
}

/** The vote of one that is lost, once another member can have it. */
function takeVoteFromLost(
  facts: QuorumFacts,
  incumbents: Members,
  free: Members,
  reasons: string[],
): QuorumStep | null {
  for (const member of incumbents.filter(({ lost, alive }) => lost && !alive)) {
    const { peer, handle } = member;
    if (!free.some(({ steady }) => steady)) {
      reasons.push(`${handle} is lost, and no other member is available to replace it as a voter`);
    } else if (!decideWithout(facts, "voter", member)) {
      reasons.push(`the voter ${handle} cannot be removed: the remaining voters would have no quorum`);
    } else {
      return {
        kind: "voter-out",
        peer,
        handle,
        reason: `${handle} is lost, so another member replaces it as a voter`,
      };
    }
  }
  return null;
}

/**
 * The place of a monitor that is lost: its host's vote went to another, which gets a monitor, too; or its host is
 * there and has the vote, and makes it anew.
 */
function takeLostMonitor(
  facts: QuorumFacts,
  entitled: Members,
  monitors: readonly Handle[],
  target: number,
  reasons: string[],
): QuorumStep | null {
  if (monitors.length > target) return null;
  const isVoter = ({ peer }: QuorumMember): boolean => facts.voters.includes(peer);
  for (const member of entitled) {
    const { peer, handle, alive } = member;
    if (!monitors.includes(handle) || !facts.monitorsLost.includes(handle)) continue;
    if (facts.monitorsInQuorum.includes(handle)) continue;
    const heir = entitled.find(
      (one) => isVoter(one) && one.alive && (one.peer === peer || !monitors.includes(one.handle)),
    );
    if (heir === undefined) {
      reasons.push(`the monitor ${handle} is lost, and no voter is available to run a replacement`);
    } else if (!decideWithout(facts, "monitor", member)) {
      reasons.push(`the monitor ${handle} cannot be removed: the remaining monitors would have no quorum`);
    } else {
      const place =
        alive && isVoter(member) ? "it will be recreated" : `a monitor on ${heir.handle} will replace it`;
      return { kind: "monitor-out", peer, handle, reason: `the monitor ${handle} is lost: ${place}` };
    }
  }
  return null;
}

/** Those who get a vote next, up to the next odd count; none while there are fewer than that. */
function comingVoters(incumbents: Members, free: Members, target: number, reasons: string[]): Members {
  const needed = missing(incumbents.length, target);
  const chosen = spread(free, incumbents, needed);
  if (chosen.length === needed) return chosen;
  const available =
    chosen.length === 0 ? "no online member" : `only ${counted(chosen.length, "online member")}`;
  reasons.push(`the cluster needs ${counted(needed, "more voter")}, but ${available} can become a voter`);
  return [];
}

/** How many more lead to the next odd count. */
function missing(count: number, target: number): number {
  const nextOdd = count % 2 === 0 ? count + 1 : count + 2;
  return Math.min(nextOdd, target) - count;
}

/**
 * etcd takes no further member for five seconds after a change. Ceph need not wait for that: a member whose vote is
 * decided may get its monitor before the vote. One that dies in between has a monitor like any other that is lost; one
 * whose etcd never starts keeps it.
 */
function monitorBeside(
  facts: QuorumFacts,
  entitled: Members,
  members: number,
  coming: Members,
  target: number,
): QuorumStep | null {
  if (facts.monitors === null) return null;
  return growMonitors(facts, entitled, members, facts.monitors, target, [], coming);
}

function growMonitors(
  facts: QuorumFacts,
  entitled: Members,
  members: number,
  monitors: readonly Handle[],
  target: number,
  reasons: string[],
  coming: Members = [],
): QuorumStep | null {
  // One that an operator made by hand is nobody's: it counts and is left alone.
  const kept = monitors.filter(
    (name) => !facts.members.some((member) => member.handle === name && !mayServe(member)),
  );
  if (kept.length >= target) return null;
  const waiting = entitled.filter(
    (member) =>
      (facts.voters.includes(member.peer) || coming.includes(member)) &&
      !monitors.includes(member.handle) &&
      member.alive,
  );
  const incumbents = entitled.filter((member) => monitors.includes(member.handle));
  const needed = missing(kept.length, target);
  const chosen = spread(waiting, incumbents, needed);
  const first = chosen[0];
  if (!first || chosen.length < needed) {
    reasons.push(
      `the cluster needs ${counted(needed, "more monitor")}, but monitors run only on voters, and the cluster has ${counted(chosen.length, "online voter")} without a monitor`,
    );
    return null;
  }
  const down = monitors.filter(
    (name) => !facts.monitorsInQuorum.includes(name) && !facts.monitorsLost.includes(name),
  );
  if (down.length > 0) {
    reasons.push(`no new monitor is added while an existing monitor is out of quorum: ${down.join(", ")}`);
    return null;
  }
  // A newcomer that fails must not cost the quorum: it would not be made, and nothing else be decided meanwhile.
  const there = facts.monitorsInQuorum.length;
  if (monitors.length > 1 && !isMajority(there, monitors.length + 1)) {
    reasons.push(`no monitor is added while too few monitors are in quorum (${there} of ${monitors.length})`);
    return null;
  }
  const reason = `a cluster of ${counted(members, "member")} needs ${counted(target, "monitor")} and has ${kept.length}`;
  return { kind: "monitor", peer: first.peer, handle: first.handle, reason };
}

function shrinkMonitors(
  facts: QuorumFacts,
  monitors: readonly Handle[],
  target: number,
  reasons: string[],
): QuorumStep | null {
  const incumbents = facts.members.filter(({ handle }) => monitors.includes(handle));
  const strangers = monitors.length - incumbents.length;
  const rank = (member: QuorumMember): readonly number[] => [
    Number(facts.monitorsInQuorum.includes(member.handle)),
    Number(!member.maintained),
    // Votes go after the monitors, and that of the holder is the last to go.
    Number(member.peer === facts.self),
    -member.admitted,
  ];
  return tooMany(facts, "monitor", incumbents, target - strangers, rank, reasons);
}

function voterTooMany(
  facts: QuorumFacts,
  monitors: readonly Handle[],
  target: number,
  reasons: string[],
): QuorumStep | null {
  const incumbents = facts.members.filter(({ peer }) => facts.voters.includes(peer));
  const rank = (member: QuorumMember): readonly number[] => [
    Number(monitors.includes(member.handle)),
    Number(member.alive),
    Number(!member.maintained),
    Number(member.peer === facts.self),
    -member.admitted,
  ];
  const step = tooMany(facts, "voter", incumbents, target, rank, reasons);
  if (step === null || !monitors.includes(step.handle)) return step;
  reasons.push(`${step.handle} remains a voter until its monitor is removed`);
  return null;
}

/**
 * The vote or monitor to take from one who leaves, or gives it up, once the others have theirs, or from one of too
 * many: lowest rank first.
 */
function tooMany(
  facts: QuorumFacts,
  kind: "voter" | "monitor",
  incumbents: Members,
  target: number,
  rank: (member: QuorumMember) => readonly number[],
  reasons: string[],
): QuorumStep | null {
  const kept = incumbents.filter(mayServe);
  const going = incumbents.filter((member) => !mayServe(member) && member.leaving !== "dead");
  if (going.length > 0 && kept.length < target) {
    reasons.push(
      `the ${kind} role stays on ${going.map(({ handle }) => handle).join(", ")} until another member takes it over`,
    );
    return null;
  }
  if (going.length === 0 && kept.length <= target) return null;
  const [last] = [...(going.length > 0 ? going : kept)].sort((a, b) => compareRanks(rank(a), rank(b)));
  if (last === undefined) return null;
  if (!decideWithout(facts, kind, last)) {
    reasons.push(`the ${kind} ${last.handle} cannot be removed: the remaining ${kind}s would have no quorum`);
    return null;
  }
  const { peer, handle, leaving } = last;
  const why =
    leaving !== null
      ? `${handle} is leaving the cluster`
      : last.rolePreference === "away"
        ? `${handle} is handing its voter and monitor roles over to other members`
        : `the cluster needs ${counted(target, kind)} and has ${kept.length}`;
  return { kind: `${kind}-out`, peer, handle, reason: why };
}
