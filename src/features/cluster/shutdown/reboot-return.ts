import { endOutage } from "#features/cluster/maintenance/planned-outage.ts";
import { namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import { maintainedOf, rebootOwner } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";

/** A host that has been shut down for this long counts as failed: the owner gets an alert, and Ceph heals. */
const absenceTimeoutMs = 15 * 60_000;
/** A host that has started waits this long for its OSDs and monitor. Any that are still down are then reported. */
const startTimeoutMs = 5 * 60_000;

/** Ends the maintenance that a single host began when it was shut down. */
export class RebootReturn {
  /** By handle and start of a maintenance, the steady time since which this member has seen it while Ceph answers. */
  #seenSince = new Map<string, number>();

  /** Call this only while the member itself is not shutting down. */
  async reconcile(cluster: MemberContext, signal: AbortSignal): Promise<void> {
    const { cephView, deps, document, self } = cluster;
    const before = this.#seenSince;
    this.#seenSince = new Map();
    if (!cephView.answers) return;
    const due = namedMembers(cluster).filter(({ id, handle }) => {
      const record = maintainedOf(document, handle);
      if (record?.owner !== rebootOwner) return false;
      const key = `${handle} ${record.at}`;
      const since = before.get(key) ?? deps.steadyNow();
      this.#seenSince.set(key, since);
      const waitedMs = deps.steadyNow() - since;
      return id === self ? hasStarted(cluster) || waitedMs >= startTimeoutMs : waitedMs >= absenceTimeoutMs;
    });
    for (const member of due) await endOutage(cluster, member, rebootOwner, signal);
  }
}

function hasStarted(cluster: MemberContext): boolean {
  const { health, osds } = cluster.cephView;
  return (
    health !== null &&
    health.monitors.inQuorum === health.monitors.total &&
    osdsOf(cluster, cluster.self).every(({ osd }) => osds?.get(osd)?.up === true)
  );
}
