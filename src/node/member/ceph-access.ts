import { cephAccess } from "../../control/decisions.ts";
import { lastRekey } from "../../control/monitors/rekey.ts";
import { isRenumbering } from "../../control/monitors/renumber.ts";
import { fsidOf, networksOf } from "./cluster-facts.ts";
import { methods } from "./member-rpc.ts";
import type { ReconcilerFactory } from "./reconciler.ts";

/** The key in the local store that records which replacement of Ceph's keys this node has last applied. */
const rekeyKey = "ceph/rekey";
const callMs = 15_000;
/** When the monitors have not answered for this long, this node asks a voter for their current addresses. */
const silentMs = 30_000;

/**
 * The reconciler that fetches Ceph's access data from a voter. The data is fetched in three cases: this member has no
 * access data yet, Ceph's keys were replaced, or the monitors have been silent for so long that their addresses may
 * have changed.
 */
export const fetchAccess: ReconcilerFactory = (member) => {
  const { deps, journal, mesh } = member;
  const { cephNode, store, steadyNow } = deps;
  /** When the monitors last answered, or when the access data was last fetched. */
  let silentSince = steadyNow();
  return [
    {
      triggers: ["journal"],
      failureMessage: "could not fetch Ceph's configuration yet",
      level: "debug",
      run: async (signal) => {
        if (member.cephView.answers) silentSince = steadyNow();
        const entries = journal.entries();
        const rekey = lastRekey(entries);
        const isOutdated = rekey !== null && store.get(rekeyKey) !== rekey;
        const isSilent = isOutdated || steadyNow() - silentSince > silentMs;
        if (cephNode.access !== null && !isSilent) return;
        const isFounded = fsidOf(entries) !== null;
        const voter = member.voters().find((peer) => mesh.connected().includes(peer));
        // If no other voter is connected, a voter without access data reads the data from its own etcd. A sole voter
        // needs this if another member bootstrapped Ceph.
        if (!isFounded || (voter === undefined && (cephNode.access !== null || !member.voter.votes))) return;
        const received = cephAccess.parse(
          voter === undefined
            ? await member.cephAccess(signal)
            : await mesh.request(voter, methods.cephAccess, null, { deadlineMs: callMs, signal }),
        );
        // Keep the current access data during a renumbering. While the monitors move to their new addresses, they do
        // not answer, and the journal still has the old networks.
        if (cephNode.access !== null && isRenumbering(journal.entries())) return;
        // The networks in this node's journal take precedence over the networks that the voter sent. The voter may not
        // know of a network change yet. This node applies each change only once, so it would not correct outdated
        // networks later.
        const { publicNetwork, clusterNetwork } = networksOf(journal.entries()) ?? received;
        const access = { ...received, publicNetwork, clusterNetwork };
        silentSince = steadyNow();
        if (rekey !== null) store.put(rekeyKey, rekey);
        if (JSON.stringify(access) === JSON.stringify(cephNode.access)) return;
        await cephNode.configure(access);
        cephNode.commands?.reconnect();
        member.cephView.refresh();
      },
    },
  ];
};
