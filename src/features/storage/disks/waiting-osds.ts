import { awaitingMonitors } from "#ceph/daemons/osd/osd-adopt.ts";
import { resumeOsd } from "#ceph/daemons/osd/osd-control.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { keepHostPlace } from "./former-host.ts";

/** Set while OSDs may be waiting, so that a resting node does not read their directories again and again. */
const waitingKey = "adoption/waiting-osds";
const callMs = 60_000;

export function noteWaitingOsds(store: LocalStore): void {
  store.put(waitingKey, true);
}

/**
 * Starts the OSDs that were adopted without monitors, once monitors answer. An OSD that ran earlier would move itself
 * to a new host bucket outside its rack the moment that it reached a monitor.
 */
export const startWaitingOsds: ReconcilerFactory = (member) => [
  {
    triggers: ["journal"],
    failureMessage: "could not start the adopted OSDs yet",
    run: async (signal) => {
      const { cephNode, store, log } = member.deps;
      if (store.get(waitingKey) === undefined || !member.cephView.answers) return;
      const osds = await awaitingMonitors(cephNode.deps);
      const warnings =
        osds.length === 0 ? [] : await keepHostPlace(member, osds, { deadlineMs: callMs, signal });
      for (const osd of osds) await resumeOsd(cephNode.deps, osd);
      log.info({ osds, warnings }, "started the adopted OSDs");
      if ((await awaitingMonitors(cephNode.deps)).length === 0) store.delete(waitingKey);
      member.reconcilers.publishFacts();
    },
  },
];
