import type { Upkeep } from "../../node/member/upkeep-task.ts";
import { clusterState } from "../../node/services/placed-report.ts";
import { frontOf } from "./backends.ts";
import { ingressKind } from "./kind.ts";

/** Keeps this node's haproxy in line with the gateways that are deployed. */
export const updateBackends: Upkeep = (member) => {
  const ingress = member.deps.cephNode.daemons.of(ingressKind);
  let applied = "";
  return [
    {
      follows: ["journal", "document"],
      trouble: "could not update the ingress configuration yet",
      run: async () => {
        if (!ingress.isHere) return;
        const front = frontOf(clusterState(member));
        const text = JSON.stringify(front);
        if (text === applied) return;
        await ingress.updateBackends(front);
        applied = text;
      },
    },
  ];
};
