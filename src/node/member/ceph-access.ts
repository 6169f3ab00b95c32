import { cephAccess } from "#control/decisions.ts";
import { lastRekey } from "#control/monitors/rekey.ts";
import { isRenumbering } from "#control/monitors/renumber.ts";
import { fsidOf, networksOf } from "./cluster-facts.ts";
import { methods } from "./network/member-rpc.ts";
import type { ReconcilerFactory } from "./reconciler.ts";

/** The local store's key for the ID of the last decision that replaced Ceph's keys and that this node has applied. */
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
        // The access data normally comes from another voter. If none is connected, a voter that has no access data
        // reads the data from its own etcd instead. That happens if this node is the only voter, and another member
        // bootstrapped Ceph.
        if (!isFounded || (voter === undefined && (cephNode.access !== null || !member.voter.votes))) return;
        const received = cephAccess.parse(
          voter === undefined
            ? await member.cephAccess(signal)
            : await mesh.request(voter, methods.cephAccess, null, { deadlineMs: callMs, signal }),
        );
        // Discard the received access data while the monitors are being renumbered. This node may already have their
        // new addresses, whereas the received data may be based on the journal, which still has the old networks.
        if (cephNode.access !== null && isRenumbering(journal.entries())) return;
        // Take Ceph's networks from this node's journal, and not from the voter's reply. The voter may not know of the
        // latest network change yet. This node applies each network change only once, so nothing would correct the
        // outdated networks later.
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
