import { isMdsName } from "../../ids/ceph-name.ts";
import { counted } from "../../ids/counted.ts";
import type { Handle, PeerId } from "../../ids/ids.ts";

/** Daemons placed by count: managers and metadata servers. */
export type CountedDaemon = "mgr" | "mds";

/** Where people want one, and where they want none; whoever is named in neither is for the planner to choose. */
export interface CountedSpec {
  readonly targets: readonly PeerId[];
  readonly off: readonly PeerId[];
}

export interface DaemonFacts {
  readonly members: readonly {
    readonly peer: PeerId;
    readonly handle: Handle;
    readonly alive: boolean;
    /** It has been away for longer than the grace time: what it runs no longer counts. */
    readonly lost: boolean;
    /** What it runs is for others to run, where there are enough of them. */
    readonly away: boolean;
    /** It comes first. */
    readonly preferred: boolean;
    /** The bytes that the member lacks for one more daemon. Default: 0. */
    readonly memoryShortfall?: number;
  }[];
  /** Monitors in the monmap, in the order of the map: daemons go there first. */
  readonly monitors: readonly Handle[];
  /** What is decided already, done or open. */
  readonly placed: readonly {
    readonly type: CountedDaemon;
    readonly handle: Handle;
    readonly open: boolean;
  }[];
  /** Highest number of each type. */
  readonly limit: Readonly<Record<CountedDaemon, number>>;
  /** Default: nobody has said anything. */
  readonly specs?: Readonly<Record<CountedDaemon, CountedSpec>>;
}

const nothingSaid: CountedSpec = { targets: [], off: [] };

export interface DaemonStep {
  readonly type: CountedDaemon;
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly reason: string;
}

/**
 * Managers and metadata servers still to be placed: where people want them, and up to the limit of each. Hosts with
 * free memory come first, and among those the monitors' hosts.
 */
export function planDaemons(facts: DaemonFacts): DaemonStep[] {
  const steps: DaemonStep[] = [];
  for (const type of ["mgr", "mds"] as const) {
    const { targets, off } = specOf(facts, type);
    const members = facts.members.filter(({ away, peer }) => !away && !off.includes(peer));
    const isFirst = (member: (typeof members)[number]): boolean =>
      member.preferred || facts.monitors.includes(member.handle);
    const isTarget = ({ peer }: { readonly peer: PeerId }): boolean => targets.includes(peer);
    const order = [...members.filter(isFirst), ...members.filter((member) => !isFirst(member))]
      .sort((a, b) => (a.memoryShortfall ?? 0) - (b.memoryShortfall ?? 0))
      .sort((a, b) => Number(b.preferred) - Number(a.preferred))
      .sort((a, b) => Number(isTarget(b)) - Number(isTarget(a)));
    const have = facts.placed
      .filter((daemon) => daemon.type === type && !givesUp(facts, daemon))
      .map((daemon) => daemon.handle);
    const free = order.filter((member) => member.alive && !have.includes(member.handle));
    const lost = have.filter((handle) => facts.members.some((one) => one.handle === handle && one.lost));
    const missing = Math.max(0, Math.min(facts.limit[type], members.length) - have.length + lost.length);
    const wanted = Math.max(missing, free.filter(isTarget).length);
    const need =
      lost.length > 0
        ? `the ${type} on ${lost.join(", ")} is lost and needs a replacement`
        : `the cluster should have ${counted(have.length + missing, `${type} daemon`)}, but had ${have.length}`;
    for (const member of free.slice(0, wanted)) {
      const reason = isTarget(member) ? `an operator enabled ${type} on ${member.handle}` : need;
      steps.push({ type, peer: member.peer, handle: member.handle, reason });
    }
  }
  return steps;
}

/**
 * Those that are to go: of a host that gives them up once as many as are wanted run elsewhere, of one where none is
 * wanted once another runs, and those that are too many because others are wanted by name.
 */
export function surplusDaemons(facts: DaemonFacts): Pick<DaemonStep, "type" | "handle" | "reason">[] {
  const running = (type: CountedDaemon): Handle[] =>
    facts.placed.flatMap((one) =>
      one.type === type &&
      !one.open &&
      !givesUp(facts, one) &&
      facts.members.some(({ handle, alive }) => handle === one.handle && alive)
        ? [one.handle]
        : [],
    );
  return facts.placed.flatMap(({ type, handle, open }) => {
    if (open) return [];
    const others = running(type).filter((one) => one !== handle);
    if (isAway(facts, handle)) {
      if (others.length < facts.limit[type]) return [];
      return [
        {
          type,
          handle,
          reason: `${handle} no longer needs to run ${type}, which runs on ${counted(others.length, "other member")}`,
        },
      ];
    }
    if (isOff(facts, type, handle)) {
      return others.length === 0 ? [] : [{ type, handle, reason: `${type} is disabled on ${handle}` }];
    }
    const { targets } = specOf(facts, type);
    const named = facts.members.flatMap((one) => (targets.includes(one.peer) ? [one.handle] : []));
    if (named.length === 0 || named.includes(handle)) return [];
    const chosen = running(type).filter((one) => !named.includes(one));
    const room = Math.max(0, facts.limit[type] - running(type).filter((one) => named.includes(one)).length);
    if (!chosen.slice(room).includes(handle)) return [];
    return [
      {
        type,
        handle,
        reason: `this automatically placed ${type} daemon is no longer needed, because an operator enabled ${type} on enough other hosts`,
      },
    ];
  });
}

/** None is wanted where it would not start, either. */
function specOf({ specs, members }: DaemonFacts, type: CountedDaemon): CountedSpec {
  const { targets, off } = specs?.[type] ?? nothingSaid;
  if (type !== "mds") return { targets, off };
  const unable = members.flatMap(({ peer, handle }) => (isMdsName(handle) ? [] : [peer]));
  return { targets: targets.filter((peer) => !unable.includes(peer)), off: [...off, ...unable] };
}

function isAway({ members }: DaemonFacts, handle: Handle): boolean {
  return members.some((one) => one.handle === handle && one.away);
}

function isOff(facts: DaemonFacts, type: CountedDaemon, handle: Handle): boolean {
  const { off } = specOf(facts, type);
  return facts.members.some((one) => one.handle === handle && off.includes(one.peer));
}

function givesUp(
  facts: DaemonFacts,
  { type, handle }: { readonly type: CountedDaemon; readonly handle: Handle },
): boolean {
  return isAway(facts, handle) || isOff(facts, type, handle);
}
