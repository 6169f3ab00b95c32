import { kinds } from "../../control/decisions.ts";
import { importOwnKeys } from "../../control/own-keys.ts";
import type { Upkeep } from "../../node/member/upkeep-task.ts";

/** The last rebuilding of the monitors after which this node has told them its keys. */
const rebuiltKey = "ceph/rebuilt";

/** Monitors that were made anew know of no daemon but OSDs: each node tells them the keys of its own, once. */
export const tellKeys: Upkeep = ({ journal, deps }) => [
  {
    follows: ["journal"],
    trouble: "could not register this node's daemons with the rebuilt monitors yet",
    run: async () => {
      const { cephNode, store, log } = deps;
      const last = journal
        .entries()
        .findLast(({ kind, state }) => kind === kinds.rebuild && state === "done");
      if (last === undefined || cephNode.commands === null || store.get(rebuiltKey) === last.id) return;
      const daemons = await importOwnKeys(cephNode, cephNode.commands);
      store.put(rebuiltKey, last.id);
      log.info({ daemons }, "registered this node's daemons with the rebuilt monitors");
    },
  },
];
