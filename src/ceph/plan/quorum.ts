import { counted } from "#ids/counted.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import { compareRanks } from "./compare-ranks.ts";
import { spread } from "./quorum-candidates.ts";

/** The facts about one member that the quorum planner uses. */
export interface QuorumMember {
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly zone: string | null;
  readonly alive: boolean;
  /** True if the member is an online voter whose etcd does not vote. */
  readonly isNotVoting?: boolean;
  /** The number of the decision that admitted the member. Older members are preferred. */
  readonly admitted: number;
  /** Set if the member is leaving the cluster: `moving` if it still works, and `dead` if it is permanently lost. */
  readonly leaving: Leaving | null;
  /** `away` if the member should give up its voter and monitor roles, and `preferred` if it should get them first. */
  readonly rolePreference: QuorumSpec | null;
  /**
   * True if the member has been offline for longer than the grace period, so other members may take over its
   * roles.
   */
  readonly lost: boolean;
  /** True if the member has been online for long enough to replace a lost member. */
  readonly steady: boolean;
  /** True if the member is in maintenance, and may be switched off at any moment. */
  readonly maintained?: boolean;
  /** True if an operation holds a permit to stop the member's host, voter or monitor. */
  readonly hasStopPermit?: boolean;
  /**
   * The member's address in the public network. Null if the member has no such address, and so cannot run a monitor.
   */
  readonly address?: string | null;
}

type Members = readonly QuorumMember[];
export type Leaving = "moving" | "dead";
export type QuorumSpec = "away" | "preferred";

export interface QuorumFacts {
  /** The leader, which cannot remove its own voter role. */
  readonly self: PeerId;
  readonly members: Members;
  /** The voting members of etcd. Learners are not included. */
  readonly voters: readonly PeerId[];
  /** The monitors in Ceph's monitor map; null if Ceph does not exist yet or does not answer. */
  readonly monitors: readonly Handle[] | null;
  /** True if voters do not get monitors, so changes of voters do not wait for Ceph. */
  readonly votesOnly?: boolean;
  /** Monitors in quorum. */
  readonly monitorsInQuorum: readonly Handle[];
  /** The monitors that have been out of quorum for longer than the grace period. */
  readonly monitorsLost: readonly Handle[];
  /**
   * The monitors whose hosts no longer have their addresses. Such a monitor can stay in quorum through connections that
   * it opens itself, but no client and no new monitor can reach it. It is removed once it is also in `monitorsLost`.
   */
  readonly monitorsMoved?: readonly Handle[];
}

export interface QuorumStep {
  /** Adds a voter or a monitor, or removes one (`…-out`). */
  readonly kind: "voter" | "monitor" | "voter-out" | "monitor-out";
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly reason: string;
}

export interface QuorumPlan {
  /** The desired number of voters, and of monitors, for this number of members. */
  readonly target: number;
  /** The one next change, or null. */
  readonly next: QuorumStep | null;
  /** A monitor that can be added in parallel with `next`, on a member that is a voter or is about to become one. */
  readonly beside: QuorumStep | null;
  /** Sentences that explain the next change, or explain why no change is planned. */
  readonly reasons: readonly string[];
  /** True if the leader must give up its voter role, so another voter has to take the lease first. */
  readonly handOver: boolean;
}

/** The reason that is given when no monitors are planned because their state is unknown. */
export const monitorsSilent = "Ceph's monitors do not answer yet";

/**
 * The desired number of voters and monitors: 1 for one or two members, 3 for three to six members, and 5 for
 * seven or more.
 */
export function quorumSize(members: number): number {
  if (members >= 7) return 5;
  return members >= 3 ? 3 : 1;
}

/**
 * Whether a member is eligible for the voter and monitor roles. A member that is not eligible keeps its roles only
 * until enough other members have them.
 */
const mayServe = ({ leaving, rolePreference }: QuorumMember): boolean =>
  leaving === null && rolePreference !== "away";

/**
 * Plans the next single change of the voters or the monitors. One plan covers both, because monitors run on voters. The
 * order is:
 *
 * - Remove the roles of dead members. A dead member still counts towards the majority that is needed, and so reduces
 *   the fault tolerance.
 * - Remove monitors whose addresses are gone. Until then, no monitor is added and no working monitor is removed.
 * - Add voters, and add monitors on members that are voters or become voters next. Growth starts only if enough members
 *   are alive to reach an odd count, because an even count tolerates no more failures than the odd count below it.
 *   No voter is added while an existing voter is absent, so an absent voter is removed before its successor is added.
 * - Replace lost members, one at a time, and only if a replacement is available.
 * - Remove surplus roles, and the roles of members that are leaving or giving them up: first monitors, then voters.
 *
 * After every step, a majority of the remaining voters and monitors is alive.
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
  const moved = takeMovedMonitor(facts, reasons);
  if (moved) return planned(moved);

  const entitled = staying.filter(mayServe);
  const incumbents = entitled.filter((member) => facts.voters.includes(member.peer));
  const free = entitled.filter((member) => member.alive && !facts.voters.includes(member.peer));
  if (incumbents.length < target) {
    const coming = comingVoters(incumbents, free, target, reasons);
    const [first] = coming;
    const absent = facts.members.filter(
      ({ peer, alive, isNotVoting }) => facts.voters.includes(peer) && (!alive || isNotVoting),
    );
    if (first && absent.length > 0) {
      // etcd would refuse the addition, so a lost voter has to be removed first.
      const step = takeVoteFromLost(facts, absent, free, reasons) ?? takeVoteFromStopped(facts, absent);
      if (step) return planned(step);
      const names = absent.map(({ handle }) => handle).join(", ");
      reasons.push(`no voter is added while an existing voter is offline or does not vote: ${names}`);
    } else if (first) {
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

/** Whether the remaining voters or monitors would have a quorum without this member. */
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
  const alive = facts.members.filter(
    (member) => member.alive && !member.isNotVoting && left.includes(member.peer),
  );
  return isMajority(alive.length, left.length);
}

function afterStop(facts: QuorumFacts, hosts: readonly Handle[]): QuorumFacts {
  return {
    ...facts,
    members: facts.members.map((one) => (hosts.includes(one.handle) ? { ...one, alive: false } : one)),
    monitorsInQuorum: facts.monitorsInQuorum.filter((name) => !hosts.includes(name)),
  };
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

/** Removes a monitor whose address is gone, if the remaining monitors have a quorum without any moved monitor. */
function takeMovedMonitor(facts: QuorumFacts, reasons: string[]): QuorumStep | null {
  const { monitorsMoved = [] } = facts;
  const monitorsInQuorum = facts.monitorsInQuorum.filter((name) => !monitorsMoved.includes(name));
  for (const member of facts.members.filter(({ handle }) => monitorsMoved.includes(handle))) {
    const { peer, handle } = member;
    const reason = `${handle} no longer has the address of its monitor`;
    if (!facts.monitorsLost.includes(handle)) {
      reasons.push(`${reason}; waiting until ${handle} has a stable address in the public network`);
    } else if (decideWithout({ ...facts, monitorsInQuorum }, "monitor", member)) {
      return { kind: "monitor-out", peer, handle, reason };
    } else {
      reasons.push(
        `${reason}; the monitor cannot be recreated until more of the other monitors are in quorum`,
      );
    }
  }
  return null;
}

/** Removes the voter role of a lost member, once another member is available to become a voter in its place. */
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
 * Removes an online voter that does not vote and is to give up its role. It would otherwise wait for a successor that
 * cannot be added while it is a voter.
 */
function takeVoteFromStopped(facts: QuorumFacts, absent: Members): QuorumStep | null {
  const stopped = absent.find(
    (member) =>
      member.alive &&
      !mayServe(member) &&
      member.leaving !== "dead" &&
      member.peer !== facts.self &&
      decideWithout(facts, "voter", member),
  );
  if (stopped === undefined) return null;
  const { peer, handle } = stopped;
  const reason = `${handle} is giving up its voter role and does not vote, so it is removed before its successor is added`;
  return { kind: "voter-out", peer, handle, reason };
}

/**
 * Removes a lost monitor if it can be replaced. That is the case if a live voter has no monitor yet, or if the lost
 * monitor's own host is a live voter and can create the monitor again.
 */
function takeLostMonitor(
  facts: QuorumFacts,
  entitled: Members,
  monitors: readonly Handle[],
  target: number,
  reasons: string[],
): QuorumStep | null {
  // `shrinkMonitors` removes a surplus monitor, but not while a monitor has moved.
  if (monitors.length > target && !facts.monitorsMoved?.length) return null;
  const isVoter = ({ peer }: QuorumMember): boolean => facts.voters.includes(peer);
  for (const member of entitled) {
    const { peer, handle, alive } = member;
    if (!monitors.includes(handle) || !facts.monitorsLost.includes(handle)) continue;
    if (facts.monitorsInQuorum.includes(handle) || facts.monitorsMoved?.includes(handle)) continue;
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

/**
 * The members that become voters next. There are just enough of them to bring the number of voters to the next odd
 * number. Empty if too few members are available to reach that number.
 */
function comingVoters(incumbents: Members, free: Members, target: number, reasons: string[]): Members {
  const needed = missing(incumbents.length, target);
  const chosen = spread(free, incumbents, needed);
  if (chosen.length === needed) return chosen;
  const available =
    chosen.length === 0 ? "no online member" : `only ${counted(chosen.length, "online member")}`;
  reasons.push(`the cluster needs ${counted(needed, "more voter")}, but ${available} can become a voter`);
  return [];
}

/** How many voters or monitors must be added to reach the next odd count, without exceeding `target`. */
function missing(count: number, target: number): number {
  const nextOdd = count % 2 === 0 ? count + 1 : count + 2;
  return Math.min(nextOdd, target) - count;
}

/**
 * Plans a monitor that is added in parallel, while voters are still being added. After each membership change, etcd
 * refuses to add another member for five seconds. Ceph has no such delay, so a future voter may get its monitor before
 * it becomes a voter. If that member fails before it becomes a voter, its monitor is handled like any lost monitor. If
 * the member's etcd never starts, the member keeps its monitor.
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
  // A monitor that an operator created by hand belongs to no member. It counts towards the target, and is never
  // changed.
  const kept = monitors.filter(
    (name) => !facts.members.some((member) => member.handle === name && !mayServe(member)),
  );
  if (kept.length >= target || facts.monitorsMoved?.length) return null;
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
  // The current quorum must still be a majority if the new monitor fails after it has joined the map. Otherwise this
  // step could never finish, and would block all other changes.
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
  if (facts.monitorsMoved?.length) return null;
  const incumbents = facts.members.filter(({ handle }) => monitors.includes(handle));
  const strangers = monitors.length - incumbents.length;
  const rank = (member: QuorumMember): readonly number[] => [
    Number(facts.monitorsInQuorum.includes(member.handle)),
    Number(!member.maintained),
    // The leader's monitor is removed last. A member loses its voter role only after it has lost its monitor, and the
    // leader must be the last member to lose its voter role.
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
    Number(member.alive && !member.isNotVoting),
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
 * Chooses the voter or monitor to remove. A member that is leaving or giving up its roles is chosen first, but only
 * once `target` other members have the role. Otherwise a member is chosen only if more than `target` members have the
 * role. Among the candidates, the member with the lowest `rank` is chosen.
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
  const stopping = incumbents
    .filter((one) => one !== last && (one.maintained || one.hasStopPermit))
    .map(({ handle }) => handle);
  // Removing a voter or monitor that is down cannot cost the quorum.
  const isUp =
    kind === "voter" ? last.alive && !last.isNotVoting : facts.monitorsInQuorum.includes(last.handle);
  if (isUp && !decideWithout(afterStop(facts, stopping), kind, last)) {
    reasons.push(
      `the ${kind} ${last.handle} cannot be removed until the maintenance or restart of ${stopping.join(", ")} has ended`,
    );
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
