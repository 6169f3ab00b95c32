import type { MemberContext } from "../../../node/member/member-context.ts";
import type { Reconciler } from "../../../node/member/reconciler.ts";
import { nfsPool } from "./ganesha-config.ts";
import { nfsKind } from "./kind.ts";
import { ensureNfsPool } from "./pool.ts";

const callTimeoutMs = 15_000;

/**
 * A gateway stores its list of clients in the pool `.nfs`, and cannot start without it. If that pool was deleted or
 * renamed, it is created again, and the gateway is restarted because it still has the former pool open.
 */
export function replaceLostPool(
  member: Pick<MemberContext, "cephChanges" | "cephView" | "deps">,
): Reconciler {
  const { cephNode, log } = member.deps;
  const gateway = cephNode.daemons.of(nfsKind);
  let checkedChanges: number | null = null;
  /** The id of the pool that the gateway uses; null if that pool is gone. */
  let poolInUse: number | null | undefined;
  return {
    triggers: [],
    failureMessage: "could not check the pool of the NFS gateway",
    level: "debug",
    run: async (signal) => {
      const ceph = cephNode.commands;
      const changes = member.cephChanges;
      if (!gateway.isHere) poolInUse = undefined;
      if (!gateway.isHere || ceph === null || !member.cephView.answers || changes === checkedChanges) return;
      const call = { deadlineMs: callTimeoutMs, signal };
      const pool = (await ceph.pools(call)).find(({ name }) => name === nfsPool);
      if (pool === undefined) {
        log.warn({ pool: nfsPool }, "the pool of the NFS gateways is missing, so it is being created again");
        poolInUse = null;
        await ensureNfsPool(ceph, call);
        return;
      }
      const isReplaced = poolInUse !== undefined && poolInUse !== pool.id;
      poolInUse = pool.id;
      checkedChanges = changes;
      if (isReplaced) await gateway.restart({ report: () => undefined, signal });
    },
  };
}
