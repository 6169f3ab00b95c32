import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { Reconciler, ReconcilerFactory } from "#node/member/reconciler.ts";
import { earlyRepliesReconciler } from "#node/services/early-replies-reconciler.ts";
import { clusterState } from "#node/services/placed-report.ts";
import { nfsPool } from "./ganesha-config.ts";
import { nfsKind } from "./kind.ts";
import { missingExports } from "./missing-exports.ts";
import { ensureNfsPool } from "./pool.ts";
import { recordShareFiles } from "./share-files.ts";
import { shownExports } from "./stored-exports.ts";

const callTimeoutMs = 15_000;

/**
 * A gateway stores its list of clients in the pool `.nfs`, and cannot start without it. If that pool was deleted or
 * renamed, it is created again, and the gateway is restarted because it still has the former pool open.
 */
function replaceLostPool(member: Pick<MemberContext, "cephChanges" | "cephView" | "deps">): Reconciler {
  const { cephNode, log } = member.deps;
  const gateway = cephNode.daemons.of(nfsKind);
  let checkedChanges: number | null = null;
  /** The ID of the gateway's pool; null if the pool was deleted, and undefined before the first check. */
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

/**
 * The first and the longest delay between attempts to mount an export. Its directory may have been deleted permanently.
 */
const retryDelayMs = { first: 5_000, last: 120_000 };

export const nfsReconcilers: ReconcilerFactory = (member) => [
  applyExports(member),
  recordShareFiles(member),
  unblockStart(member),
  mountMissing(member),
  replaceLostPool(member),
  earlyRepliesReconciler(member, member.deps.cephNode.daemons.of(nfsKind)),
];

/** Applies the current exports to this node's NFS gateway, if there is one. */
function applyExports(member: KnowsMembers & Pick<MemberContext, "deps" | "publicAddress">): Reconciler {
  return {
    // The journal records the switch to the format that suspends exports.
    triggers: ["document", "journal"],
    failureMessage: "could not update the exports of the NFS gateway yet",
    run: async () => {
      const { cephNode, log } = member.deps;
      const gateway = cephNode.daemons.of(nfsKind);
      if (!gateway.isHere) return;
      if (await gateway.updateExports(shownExports(clusterState(member))))
        log.info("updated the exports of the NFS gateway");
    },
  };
}

/** The supervisor also starts the gateway, after a crash. Nothing else waits for such a start. */
function unblockStart({ deps }: Pick<MemberContext, "deps">): Reconciler {
  return {
    triggers: ["journal"],
    failureMessage: "could not prepare the next start of the NFS gateway",
    run: async () => {
      const gateway = deps.cephNode.daemons.of(nfsKind);
      if (gateway.isHere) await gateway.reconcileStart();
    },
  };
}

/** Retries the exports that the gateway could not mount, and publishes them to the other members in the meantime. */
function mountMissing(member: KnowsMembers & Pick<MemberContext, "deps" | "reconcilers">): Reconciler {
  const { cephNode, log, steadyNow } = member.deps;
  const gateway = cephNode.daemons.of(nfsKind);
  let next = { at: 0, pause: retryDelayMs.first };
  return {
    triggers: ["journal"],
    failureMessage: "could not check whether the NFS gateway serves all exports",
    run: async () => {
      if (!gateway.isHere) return;
      const missing = await missingExports(cephNode.deps, member.handle);
      const published = member.document.view().nodes[member.self]?.missingExports ?? [];
      // The facts are published before the retry, because the log lists no missing export while a retry runs.
      if (missing[0] !== published[0]) await member.reconcilers.settleFacts();
      if (missing.length === 0) next = { at: 0, pause: retryDelayMs.first };
      else if (steadyNow() >= next.at) {
        next = { at: steadyNow() + next.pause, pause: Math.min(2 * next.pause, retryDelayMs.last) };
        log.warn({ missing }, "the NFS gateway could not mount these exports; retrying");
        await gateway.retryExports(missing);
      }
    },
  };
}
