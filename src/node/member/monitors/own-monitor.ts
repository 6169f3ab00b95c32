import { unitName } from "#ceph/daemons/deps.ts";
import { monState } from "#ceph/daemons/mon/mon.ts";
import { kinds, monitorBody, monitorOutBody, renumberBody } from "#control/decisions.ts";
import { wholeMaps } from "#control/monitors/renumber.ts";
import { ofKinds } from "#ids/derived.ts";
import type { Handle } from "#ids/ids.ts";
import type { DecisionNumber, Entry } from "#state/journal/types.ts";
import { daemonDepsOf } from "../../runtime-of.ts";
import type { ReconcilerFactory } from "../reconciler.ts";

const monitorNamed = monitorBody.pick({ handle: true });

/**
 * The decision that removed this node's monitor from the monitor map; null unless that is the latest decision
 * about the monitor.
 */
export function monitorOutBy(entries: readonly Entry[], handle: Handle): DecisionNumber | null {
  const last = ofKinds(entries, kinds.monitor, kinds.monitorOut, ...wholeMaps).findLast(
    ({ kind, state, body }) => {
      if (wholeMaps.includes(kind)) return state === "done";
      if (state === "abandoned") return false;
      return monitorNamed.safeParse(body).data?.handle === handle;
    },
  );
  if (last === undefined) return null;
  const isOut = wholeMaps.includes(last.kind)
    ? renumberBody.safeParse(last.body).data?.monitors.every(({ name }) => name !== handle)
    : last.kind === kinds.monitorOut && last.state === "done";
  return isOut ? last.number : null;
}

/** The reconciler that stops and cleans up this node's monitor once it has been removed from the monitor map. */
export const dropMonitor: ReconcilerFactory = (member) => [
  {
    triggers: ["journal"],
    failureMessage: "could not clean up the removed monitor yet",
    run: async () => {
      const { cephNode, log } = member.deps;
      const entries = member.journal.entries();
      const out = monitorOutBy(entries, member.handle);
      if (out === null) return;
      // If the monitor was removed without a quorum of monitors, or by a rebuild, its database is kept. That database
      // may be one of the last copies.
      const keepsStore = entries.some(
        ({ kind, number, body }) =>
          number.revision === out.revision &&
          (kind === kinds.rebuild || monitorOutBody.safeParse(body).data?.withoutQuorum !== undefined),
      );
      if (!(await cephNode.dropMonitor(out, keepsStore))) return;
      log.info("the monitor of this node was removed");
      member.reconcilers.publishFacts();
    },
  },
];

const stuckMs = 40_000;
/** A restart does not help a monitor that a firewall cuts off. */
const restartIntervalMs = 900_000;

/**
 * The reconciler that restarts this node's monitor if it keeps probing although the others have a quorum. A monitor that
 * was killed on a hung disk can do so indefinitely. It has no vote and no work to lose, so the restart needs no permit.
 */
export const rejoinMonitor: ReconcilerFactory = (member) => {
  const { handle, deps } = member;
  let probingSince: number | null = null;
  let restartedAt = Number.NEGATIVE_INFINITY;
  return [
    {
      triggers: [],
      failureMessage: "could not restart the monitor, which does not rejoin the quorum",
      run: async () => {
        const daemons = daemonDepsOf(member);
        const isMissing = member.monitors.counts?.missing.includes(handle) === true;
        const isProbing = isMissing && (await monState(daemons, handle))?.state === "probing";
        const now = deps.steadyNow();
        probingSince = isProbing ? (probingSince ?? now) : null;
        if (now - (probingSince ?? now) < stuckMs || now - restartedAt < restartIntervalMs) return;
        // An open decision may be creating, moving or removing this monitor.
        if (ofKinds(member.journal.openEntries(), kinds.monitor, kinds.monitorOut, ...wholeMaps).length > 0)
          return;
        restartedAt = now;
        deps.log.warn("restarting the monitor, which does not rejoin the quorum");
        await daemons.runner.restart(unitName("mon", handle));
      },
    },
  ];
};
