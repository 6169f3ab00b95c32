import type { MemberContext } from "../../node/member/member-context.ts";
import type { Upkeep, UpkeepTask } from "../../node/member/upkeep-task.ts";
import { clusterState } from "../../node/services/placed-report.ts";
import { reloadNfs } from "./ganesha.ts";
import { nfsKind } from "./kind.ts";
import { replaceLostPool } from "./lost-pool.ts";
import { missingExports } from "./missing-exports.ts";
import { shownExports } from "./stored-exports.ts";

/** Milliseconds between two tries to mount an export, at first and in the end: its folder may be gone for good. */
const pauseMs = { first: 5_000, last: 120_000 };

export const nfsUpkeep: Upkeep = (member) => [
  followExports(member),
  mountMissing(member),
  replaceLostPool(member),
];

/** The NFS gateway of this node, if it has one, shows what is exported now. */
function followExports(member: MemberContext): UpkeepTask {
  return {
    follows: ["document"],
    trouble: "could not update the exports of the NFS gateway yet",
    run: async () => {
      const { cephNode, log } = member.deps;
      const gateway = cephNode.daemons.of(nfsKind);
      if (!gateway.isHere) return;
      if (await gateway.updateExports(shownExports(clusterState(member))))
        log.info("updated the exports of the NFS gateway");
    },
  };
}

/** It tries again what it could not mount, and the others learn what it lacks meanwhile. */
function mountMissing(member: MemberContext): UpkeepTask {
  const { cephNode, log, steadyNow } = member.deps;
  const gateway = cephNode.daemons.of(nfsKind);
  let next = { at: 0, pause: pauseMs.first };
  return {
    follows: ["journal"],
    trouble: "could not check whether the NFS gateway serves all exports",
    run: async () => {
      if (!gateway.isHere) return;
      const missing = await missingExports(cephNode.deps, member.handle);
      const told = member.document.view().nodes[member.self]?.missingExports ?? [];
      // Before the next try: while that runs, the log names nothing.
      if (missing[0] !== told[0]) await member.upkeep.settleFacts();
      if (missing.length === 0) next = { at: 0, pause: pauseMs.first };
      else if (steadyNow() >= next.at) {
        next = { at: steadyNow() + next.pause, pause: Math.min(2 * next.pause, pauseMs.last) };
        log.warn({ missing }, "the NFS gateway could not mount these exports; retrying");
        await reloadNfs(cephNode.deps, member.handle);
      }
    },
  };
}
