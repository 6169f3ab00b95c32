import { type Host, hostOf, type PlacedMonitor } from "./moves.ts";
import type { QuorumStep } from "./quorum.ts";
import type { CountedSpec } from "./service-daemons.ts";

export interface NamedMonitorFacts {
  readonly members: readonly Host[];
  readonly spec: CountedSpec;
  /**
   * The names of the monitors that this cluster created. Being named after a member does not prove that we created a
   * monitor, because other tools also name monitors after hosts.
   */
  readonly ours: ReadonlySet<string>;
  readonly monitors: readonly PlacedMonitor[];
  readonly quorum: readonly string[];
}

/** The monitor that has this host's name, or one of its addresses. */
export function monitorOn(
  host: { readonly handle: string; readonly addresses: readonly string[] },
  monitors: readonly PlacedMonitor[],
): PlacedMonitor | undefined {
  return monitors.find(
    ({ name, addresses }) =>
      name === host.handle || addresses.some(({ address }) => host.addresses.includes(hostOf(address))),
  );
}

/**
 * The next change of the monitors of an adopted Ceph. A monitor is added or removed only on a member on which an
 * operator has enabled or disabled it. Only monitors that this cluster created are removed.
 */
export function planNamedMonitors({
  members,
  spec,
  ours,
  monitors,
  quorum,
}: NamedMonitorFacts): QuorumStep | null {
  for (const member of members) {
    const { peer, handle, alive } = member;
    const isWanted = spec.targets.includes(peer) && alive && monitorOn(member, monitors) === undefined;
    if (isWanted && quorum.length === monitors.length) {
      return { kind: "monitor", peer, handle, reason: `an operator enabled the monitor on ${handle}` };
    }
    const left = quorum.filter((name) => name !== handle).length;
    if (spec.off.includes(peer) && ours.has(handle) && left * 2 > monitors.length - 1) {
      return { kind: "monitor-out", peer, handle, reason: `an operator disabled the monitor on ${handle}` };
    }
  }
  return null;
}
