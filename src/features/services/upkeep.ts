import { daemonOffBy } from "../../control/services/placed-daemons.ts";
import type { Upkeep, UpkeepTask } from "../../node/member/upkeep-task.ts";

/** Daemons that were removed from this node end, and its ingress stands before the gateways that are placed now. */
export const serviceUpkeep: Upkeep = (member) => {
  const { journal, deps, handle } = member;
  const { cephNode, log } = deps;
  /** Gateways that the ingress was told of. */
  let told = "";
  const services = [
    ["rgw", cephNode.gateway],
    ["ingress", cephNode.ingress],
    ["nfs", cephNode.nfs],
    ["mgr", cephNode.mgr],
    ["mds", cephNode.mds],
    ["rbd-mirror", cephNode.mirror],
    ["cephfs-mirror", cephNode.fileMirror],
  ] as const;
  return [
    // Each by itself: an NFS gateway may take a minute.
    ...services.map(
      ([service, placed]): UpkeepTask => ({
        follows: ["journal"],
        trouble: `could not clean up ${service} yet`,
        run: async () => {
          const off = daemonOffBy(journal.entries(), service, handle);
          if (off === null || !(await placed.drop(off))) return;
          log.info({ service }, "a service was removed from this node");
          member.upkeep.publishFacts();
        },
      }),
    ),
    {
      follows: ["journal", "document"],
      trouble: "could not update the ingress configuration yet",
      run: async () => {
        if (!cephNode.ingress.isHere) return;
        const front = member.front();
        const text = JSON.stringify(front);
        if (text === told) return;
        await cephNode.ingress.follow(front);
        told = text;
      },
    },
  ];
};
