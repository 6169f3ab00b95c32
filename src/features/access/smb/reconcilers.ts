import { isFollowing } from "#control/services/follow-virtual-ip.ts";
import {
  snapshotsFingerprint,
  updatePreviousVersions,
} from "#features/storage/share-volumes/previous-versions.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler, ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { earlyRepliesReconciler } from "#node/services/early-replies-reconciler.ts";
import { virtualIpCandidates } from "#node/services/placed-report.ts";
import { connectionLimit } from "./connection-limit.ts";
import { smbKind } from "./kind.ts";
import { desiredOf } from "./served.ts";

export const smbReconcilers: ReconcilerFactory = (member) => [
  applyShares(member),
  prepareStandby(member),
  checkPasswords(member),
  restartUnsafeGateway(member),
  snapshotsReconciler(member),
  earlyRepliesReconciler(member, member.deps.cephNode.daemons.of(smbKind)),
];

/** Ceph takes scheduled snapshots by itself, and announces them nowhere. */
const snapshotPollIntervalMs = 60_000;

/** Keeps the Previous Versions of all SMB shares up to date, if this node has the gateway. */
function snapshotsReconciler(member: Pick<MemberContext, "deps" | "document" | "cephView">): Reconciler {
  const { deps, document } = member;
  const gateway = deps.cephNode.daemons.of(smbKind);
  let last = { paths: "", at: Number.NEGATIVE_INFINITY };
  /** The shares and snapshots of the last successful update; null if Ceph did not list the snapshots. */
  let updated: string | null = null;
  let hasRested = false;
  return {
    triggers: [],
    failureMessage: "could not update the Previous Versions of the shares",
    run: async (signal) => {
      hasRested &&= member.cephView.isResting;
      if (!gateway.isHere || !member.cephView.answers) return;
      const { shares } = desiredOf(document.view().services);
      const now = { paths: shares.map(({ path }) => path).join(), at: deps.steadyNow() };
      if (now.paths === last.paths && (hasRested || now.at - last.at < snapshotPollIntervalMs)) return;
      last = now;
      const { isResting } = member.cephView;
      const listed = await snapshotsFingerprint(commandsOf(member), shares, signal);
      if (listed === null || listed !== updated)
        await updatePreviousVersions(pathsOf({ deps }), shares, signal);
      updated = listed;
      hasRested = isResting;
    },
  };
}

/** Prepares a member that can hold the virtual IP for the arrival of the gateway. */
function prepareStandby(member: MemberContext): Reconciler {
  const { kinds, daemons } = member.deps.cephNode;
  return {
    triggers: [],
    failureMessage: "could not read the passwords for a move of the SMB gateway",
    run: async () => {
      if (!member.cephView.answers) return;
      const { services } = member.document.view();
      const isStandby =
        isFollowing(kinds, smbKind.type, services) &&
        virtualIpCandidates(member).some(({ id }) => id === member.self);
      await daemons.of(smbKind).standBy(isStandby ? desiredOf(services) : { accounts: [] });
    },
  };
}

function checkPasswords({ deps, cephView }: Pick<MemberContext, "deps" | "cephView">): Reconciler {
  return {
    triggers: [],
    failureMessage: "could not compare the passwords of the SMB gateway with the stored ones",
    run: async (signal) => {
      if (cephView.answers) await deps.cephNode.daemons.of(smbKind).checkPasswords(signal);
    },
  };
}

function restartUnsafeGateway({ deps }: Pick<MemberContext, "deps">): Reconciler {
  const gateway = deps.cephNode.daemons.of(smbKind);
  return {
    triggers: [],
    failureMessage: "could not restart the SMB gateway",
    run: async (signal) => {
      if (gateway.isHere && deps.cephNode.commands !== null) await gateway.restartIfUnsafe(signal);
    },
  };
}

/** Applies the current shares and accounts to this node's gateway, if there is one. */
function applyShares(member: Pick<MemberContext, "deps" | "document" | "self" | "reconcilers">): Reconciler {
  const { deps, document } = member;
  const gateway = deps.cephNode.daemons.of(smbKind);
  return {
    triggers: ["document", "journal"],
    failureMessage: "could not update the shares and users of the SMB gateway yet",
    run: async () => {
      if (!gateway.isHere) return;
      const { services, nodes } = document.view();
      const limit = connectionLimit(nodes[member.self]?.memory?.budgetBytes ?? 0);
      await gateway.update(desiredOf(services), limit).finally(async () => {
        const { shareUpdateError, reachedShareLimit, sharesReadOnly } = await gateway.faults();
        const published = document.view().nodes[member.self];
        // Each publication runs this task again, so a mere change of the error's text waits for the next regular one.
        const isErrorPublished = Boolean(shareUpdateError) === Boolean(published?.shareUpdateError);
        const isRestPublished =
          reachedShareLimit === published?.reachedShareLimit && sharesReadOnly === published?.sharesReadOnly;
        if (!isErrorPublished || !isRestPublished) await member.reconcilers.settleFacts();
      });
    },
  };
}
