import type { Handle, PeerId } from "#ids/ids.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { QuorumMember } from "./quorum.ts";

/** What a monitor reports through its admin socket, which also works without a quorum. */
export interface MonitorReport {
  readonly epoch: number;
  readonly monitors: readonly string[];
  readonly inQuorum: boolean;
}

export interface PairFacts {
  readonly members: readonly Pick<QuorumMember, "peer" | "handle" | "alive" | "leaving" | "maintained">[];
  /** The report of each member that answered, by handle. The value is null if the member's monitor is not running. */
  readonly reports: ReadonlyMap<string, MonitorReport | null>;
  /** The newest epoch of the monitor map that the journal records. */
  readonly recordedEpoch: number;
}

/** A monitor map with exactly two monitors, one of which has failed. The remaining monitor has no quorum. */
export interface BrokenPair {
  readonly survivor: { readonly peer: PeerId; readonly handle: Handle };
  readonly lost: { readonly peer: PeerId; readonly handle: Handle };
  readonly epoch: number;
  /** An operator has declared the host of the lost monitor dead. */
  readonly declaredDead: boolean;
}

/**
 * Detects that the monitor map has exactly two monitors and that one of them has failed. The surviving monitor may then
 * be asked to continue alone. Before that happens, `obstacleToContinuing` checks the survivor's store.
 */
export function findBrokenPair({ members, reports, recordedEpoch }: PairFacts): BrokenPair | null {
  const running = [...reports.values()].filter((report) => report !== null);
  if (running.some(({ inQuorum }) => inQuorum)) return null;
  // Only a monitor with the newest map can be the survivor. A monitor with an older map may have been removed since,
  // and the other monitors may have continued without it.
  const epoch = Math.max(recordedEpoch, ...running.map((report) => report.epoch));
  for (const { peer, handle, leaving } of members) {
    const report = reports.get(handle);
    if (report?.epoch !== epoch || report.monitors.length !== 2 || !report.monitors.includes(handle))
      continue;
    const other = members.find((one) => one.handle !== handle && report.monitors.includes(one.handle));
    if (other === undefined || leaving === "dead") continue;
    const declaredDead = other.leaving === "dead" && !other.alive;
    const hasFailed = other.alive ? reports.get(other.handle) === null : !other.maintained;
    if (!hasFailed && !declaredDead) continue;
    return {
      survivor: { peer, handle },
      lost: { peer: other.peer, handle: other.handle },
      epoch,
      declaredDead,
    };
  }
  return null;
}

/** What the store of a stopped monitor has committed. */
export interface MonitorStore {
  readonly epoch: number;
  /** The monitors in the committed monitor map, in the order of their ranks. */
  readonly monitors: readonly string[];
  readonly electsByRank: boolean;
  /** True if the monitor has accepted a Paxos proposal and does not know whether it was committed. */
  readonly hasOpenProposal: boolean;
  /** True if the monitor was copying the store of another monitor, so that its own store is incomplete. */
  readonly isSynchronizing: boolean;
}

/**
 * Why the survivor of two monitors must not continue alone; null if it may. The survivor must have every commit. With
 * two monitors, every commit needs both monitors, and the Paxos leader commits first. So the leader always has every
 * commit, and a peon has every commit unless it has an open proposal. docs/design/ceph.md has the whole argument.
 */
export function obstacleToContinuing(
  store: MonitorStore,
  pair: {
    readonly survivor: string;
    readonly lost: string;
    readonly epoch: number;
    readonly declaredDead: boolean;
  },
): string | null {
  const { survivor, lost } = pair;
  const isPair =
    store.epoch === pair.epoch &&
    store.monitors.length === 2 &&
    store.monitors.includes(survivor) &&
    store.monitors.includes(lost);
  if (store.isSynchronizing || !isPair) {
    return `the monitor ${survivor} cannot continue alone, because it has not copied all data from the monitor ${lost}; start ${lost} again, or if ${lost} is permanently lost, run: microceph cluster recover --monitors-from-osds --dry-run`;
  }
  const hasLed = store.electsByRank && store.monitors[0] === survivor;
  if (hasLed || !store.hasOpenProposal || pair.declaredDead) return null;
  return `the monitor ${survivor} cannot continue alone, because the monitor ${lost} might have committed a change that ${survivor} has not received; start ${lost} again, or if ${lost} is permanently lost, run: microceph cluster remove ${shellWord(lost)} --dead`;
}
