import { isMdsName } from "#ids/ceph-name.ts";
import { counted } from "#ids/counted.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import { chooseInTurn, crowding, zonesTolerated } from "./zones.ts";

/** The daemon types of which the planner runs a certain number in the cluster: managers and metadata servers. */
export type CountedDaemon = "mgr" | "mds";

/**
 * The members on which the operator has enabled (`targets`) or disabled (`off`) the daemon. The planner decides whether
 * the other members run the daemon.
 */
export interface CountedSpec {
  readonly targets: readonly PeerId[];
  readonly off: readonly PeerId[];
}

export interface DaemonFacts {
  readonly members: readonly {
    readonly peer: PeerId;
    readonly handle: Handle;
    readonly alive: boolean;
    /** True if the member has been offline for longer than the grace period, so its daemons no longer count. */
    readonly lost: boolean;
    /** True if the member should hand its daemons over to other members, provided that there are enough of them. */
    readonly away: boolean;
    /** True if the member is chosen before others. */
    readonly preferred: boolean;
    /** How many bytes of memory the member lacks for one more daemon. Default: 0. */
    readonly memoryShortfall?: number;
    readonly zone?: string | null;
    /** True if the member is in maintenance. Such a member is chosen last. */
    readonly maintained?: boolean;
  }[];
  /** The monitors in the order of the monitor map. Their hosts are preferred for these daemons. */
  readonly monitors: readonly Handle[];
  /**
   * The daemons that decisions in the journal have placed on hosts. `open` is true while a deployment is unfinished.
   */
  readonly placed: readonly {
    readonly type: CountedDaemon;
    readonly handle: Handle;
    readonly open: boolean;
  }[];
  /** The number of daemons of each type that are placed automatically. */
  readonly limit: Readonly<Record<CountedDaemon, number>>;
  /** The number of file systems. Each needs a metadata server of its own. Default: 0. */
  readonly fileSystems?: number;
  /** The operator's requests; by default there are none. */
  readonly specs?: Readonly<Record<CountedDaemon, CountedSpec>>;
}

type Member = DaemonFacts["members"][number];

const emptySpec: CountedSpec = { targets: [], off: [] };

export interface DaemonStep {
  readonly type: CountedDaemon;
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly reason: string;
}

/**
 * The managers and metadata servers that must still be placed. Every member on which the operator has enabled the
 * daemon gets one, and further hosts are chosen up to the limit of each type. Hosts are ranked by free memory, then by
 * how few of these daemons their zone has, and then by whether they run a monitor. The limit is exceeded if the daemons
 * would otherwise not survive the loss of a zone.
 */
export function planDaemons(facts: DaemonFacts): DaemonStep[] {
  const steps: DaemonStep[] = [];
  for (const type of ["mgr", "mds"] as const) {
    const { targets, off } = specOf(facts, type);
    const members = facts.members.filter(({ away, peer }) => !away && !off.includes(peer));
    const isFirst = (member: Member): boolean => member.preferred || facts.monitors.includes(member.handle);
    const isTarget = ({ peer }: { readonly peer: PeerId }): boolean => targets.includes(peer);
    const have = facts.placed
      .filter((daemon) => daemon.type === type && !givesUp(facts, daemon))
      .map((daemon) => daemon.handle);
    const free = members.filter((member) => member.alive && !have.includes(member.handle));
    const lost = have.filter((handle) => isLost(facts, handle));
    const missing = Math.max(0, Math.min(facts.limit[type], members.length) - have.length + lost.length);
    const desired = Math.max(missing, free.filter(isTarget).length);
    const need =
      lost.length > 0
        ? `the ${type} on ${lost.join(", ")} is lost and needs a replacement`
        : `the cluster should have ${counted(have.length + missing, `${type} daemon`)}, but had ${have.length}`;
    const present = members.filter(({ handle }) => have.includes(handle) && !lost.includes(handle));
    const chosen = chooseInTurn(free, desired, (member, before) => [
      Number(!isTarget(member)),
      Number(!member.preferred),
      Number(member.maintained === true),
      member.memoryShortfall ?? 0,
      crowding(member, [...present, ...before]),
      Number(!isFirst(member)),
    ]);
    const others = free.filter((member) => !chosen.includes(member) && !member.maintained);
    const forZones =
      facts.limit[type] > 1 ? toSurviveZone([...present, ...chosen], others, neededOf(facts, type)) : [];
    for (const member of [...chosen, ...forZones]) {
      const reason = isTarget(member)
        ? `an operator enabled ${type} on ${member.handle}`
        : forZones.includes(member)
          ? `too few ${type} daemons would remain after the loss of a zone`
          : need;
      steps.push({ type, peer: member.peer, handle: member.handle, reason });
    }
  }
  return [...steps, ...lastManager(facts)];
}

/** Ceph cannot do without a manager, so one runs even if it is disabled on every member that remains. */
function lastManager(facts: DaemonFacts): DaemonStep[] {
  const isCovered = facts.members
    .filter(({ lost }) => !lost)
    .some(
      ({ handle }) =>
        !isOff(facts, "mgr", handle) ||
        facts.placed.some((one) => one.type === "mgr" && one.handle === handle),
    );
  const member = facts.members.find(({ alive, away }) => alive && !away);
  if (isCovered || member === undefined || facts.limit.mgr === 0) return [];
  const reason = "mgr is disabled on every remaining member, but Ceph needs one manager";
  return [{ type: "mgr", peer: member.peer, handle: member.handle, reason }];
}

/**
 * How many managers and metadata servers should run. Normally both numbers equal the parameter `usual`. The number of
 * metadata servers is raised if necessary, to one for each file system plus one standby.
 */
export function limitsFor(usual: number, fileSystems: number): DaemonFacts["limit"] {
  return { mgr: usual, mds: Math.max(usual, fileSystems + 1) };
}

/** How many daemons of a type the cluster cannot do without. */
function neededOf({ fileSystems = 0 }: DaemonFacts, type: CountedDaemon): number {
  return type === "mds" ? Math.max(1, fileSystems) : 1;
}

/**
 * The fewest hosts from `free` that must also run the daemon, so that `needed` daemons survive the loss of any one
 * zone. Empty if `present` is enough already, or if even all free hosts would not be enough.
 */
function toSurviveZone(present: readonly Member[], free: readonly Member[], needed: number): Member[] {
  if (zonesTolerated(present, needed) > 0 || zonesTolerated([...present, ...free], needed) === 0) return [];
  const order = chooseInTurn(free, free.length, (member, before) => [
    crowding(member, [...present, ...before]),
    member.memoryShortfall ?? 0,
  ]);
  const last = order.findIndex(
    (_, index) => zonesTolerated([...present, ...order.slice(0, index + 1)], needed) > 0,
  );
  return order.slice(0, last + 1);
}

/**
 * The managers and metadata servers to remove. A daemon is removed in these cases:
 * - Its host is handing its daemons over, and the desired number of daemons runs elsewhere.
 * - The operator has disabled it on its host, and enough other daemons run.
 * - It is surplus, because the operator has enabled the daemon on other hosts or because it shares a zone with another
 *   daemon.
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
  const membersOf = (handles: readonly Handle[]): Member[] =>
    facts.members.filter(({ handle }) => handles.includes(handle));
  /** Whether the daemons on the hosts in `going` can be removed without the planner then adding a replacement. */
  const canSpare = (type: CountedDaemon, going: readonly Handle[]): boolean => {
    const placed = facts.placed.filter((one) => one.type !== type || !going.includes(one.handle));
    return planDaemons({ ...facts, placed }).every((step) => step.type !== type);
  };
  /**
   * If more daemons run than the limit allows, finds one that shares its zone with another daemon. Such a surplus
   * arises after an extra daemon was added to survive the loss of a zone.
   */
  const crowded = (type: CountedDaemon): Handle | undefined => {
    const all = membersOf(running(type));
    const isSettled = facts.placed.every(
      (one) => one.type !== type || running(type).includes(one.handle) || isLost(facts, one.handle),
    );
    if (all.length <= facts.limit[type] || !isSettled || all.some(({ maintained }) => maintained))
      return undefined;
    const { targets } = specOf(facts, type);
    return all
      .filter(
        (one) => one.zone != null && crowding(one, all) > 1 && !targets.includes(one.peer) && !one.preferred,
      )
      .toSorted((a, b) => crowding(a, all) - crowding(b, all))
      .findLast(({ handle }) => canSpare(type, [handle]))?.handle;
  };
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
      return others.length < neededOf(facts, type)
        ? []
        : [{ type, handle, reason: `${type} is disabled on ${handle}` }];
    }
    const { targets } = specOf(facts, type);
    const named = facts.members.flatMap((one) => (targets.includes(one.peer) ? [one.handle] : []));
    const chosen = running(type).filter((one) => !named.includes(one));
    const freeSlots = Math.max(
      0,
      facts.limit[type] - running(type).filter((one) => named.includes(one)).length,
    );
    const displaced = named.length === 0 ? [] : chosen.slice(freeSlots);
    if (displaced.length === 0 || !canSpare(type, displaced)) {
      if (crowded(type) !== handle) return [];
      return [
        {
          type,
          handle,
          reason: `the cluster has enough ${type} daemons, and ${handle} shares its zone with another`,
        },
      ];
    }
    if (!displaced.includes(handle)) return [];
    return [
      {
        type,
        handle,
        reason: `this automatically placed ${type} daemon is no longer needed, because an operator enabled ${type} on enough other hosts`,
      },
    ];
  });
}

/**
 * The members on which the operator has enabled or disabled daemons of this type. A metadata server also counts as
 * disabled on a member if Ceph does not accept the member's handle as the name of a metadata server.
 */
function specOf({ specs, members }: DaemonFacts, type: CountedDaemon): CountedSpec {
  const { targets, off } = specs?.[type] ?? emptySpec;
  if (type !== "mds") return { targets, off };
  const unable = members.flatMap(({ peer, handle }) => (isMdsName(handle) ? [] : [peer]));
  return { targets: targets.filter((peer) => !unable.includes(peer)), off: [...off, ...unable] };
}

function isAway({ members }: DaemonFacts, handle: Handle): boolean {
  return members.some((one) => one.handle === handle && one.away);
}

function isLost({ members }: DaemonFacts, handle: Handle): boolean {
  return members.some((one) => one.handle === handle && one.lost);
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
