import { cephAccess } from "../../control/decisions.ts";
import { lastRekey } from "../../control/monitors/rekey.ts";
import { isRenumbering } from "../../control/monitors/renumber.ts";
import { fsidOf, networksOf } from "./cluster-facts.ts";
import { methods } from "./member-rpc.ts";
import type { ReconcilerFactory } from "./reconciler.ts";

/** The last replacement of Ceph's keys that this node has followed. */
const rekeyKey = "ceph/rekey";
const callMs = 15_000;
/** Milliseconds without an answer of the monitors after which another member is asked where they are. */
const silentMs = 30_000;

/**
 * A member without Ceph's configuration asks for it once Ceph is there; one whose monitors do not answer for long,
 * whether they are elsewhere by now.
 */
export const fetchAccess: ReconcilerFactory = (member) => {
  const { deps, journal, mesh } = member;
  const { cephNode, store, steadyNow } = deps;
  /** When the monitors last answered, or it was last asked where they are. */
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
        // An only voter has the secrets itself, also of a Ceph that it did not bootstrap.
        if (!isFounded || (voter === undefined && (cephNode.access !== null || !member.voter.votes))) return;
        const received = cephAccess.parse(
          voter === undefined
            ? await member.cephAccess(signal)
            : await mesh.request(voter, methods.cephAccess, null, { deadlineMs: callMs, signal }),
        );
        // The monitors are silent during a move, and the journal still has the old networks.
        if (cephNode.access !== null && isRenumbering(journal.entries())) return;
        // Who was asked may not know of a change yet that is known here, and is followed once.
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
