import { kinds } from "#control/decisions.ts";
import { importOwnKeys } from "#control/own-keys.ts";
import { lastRebuildOf } from "#node/member/cluster-facts.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import type { Entry } from "#state/journal/types.ts";
import type { LocalStore } from "#state/store/local-store.ts";

/** The last rebuilding of the monitors after which this node has told them its keys. */
const rebuiltKey = "ceph/rebuilt";

/** Whether the monitors lack this node's keys because of a rebuild, and not because somebody deleted the keys. */
export function owesKeysToMonitors(entries: readonly Entry[], store: Pick<LocalStore, "get">): boolean {
  const last = entries.findLast(({ kind, state }) => kind === kinds.rebuild && state !== "abandoned");
  return last !== undefined && store.get(rebuiltKey) !== last.id;
}

/** Monitors that were made anew know of no daemon but OSDs: each node tells them the keys of its own, once. */
export const daemonKeysReconciler: ReconcilerFactory = ({ journal, deps }) => [
  {
    triggers: ["journal"],
    failureMessage: "could not register this node's daemons with the rebuilt monitors yet",
    run: async () => {
      const { cephNode, store, log } = deps;
      const last = lastRebuildOf(journal.entries());
      if (last === null || cephNode.commands === null || store.get(rebuiltKey) === last) return;
      const daemons = await importOwnKeys(cephNode, cephNode.commands);
      store.put(rebuiltKey, last);
      log.info({ daemons }, "registered this node's daemons with the rebuilt monitors");
    },
  },
];
