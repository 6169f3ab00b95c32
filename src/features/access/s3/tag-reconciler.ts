import { unitName } from "../../../ceph/daemons/deps.ts";
import { isGuest } from "../../../control/monitors/origin.ts";
import { isMicrocephError } from "../../../errors/microceph-error.ts";
import type { ReconcilerFactory } from "../../../node/member/reconciler.ts";
import { tagZonePools } from "./zone-pools.ts";

const callTimeoutMs = 30_000;

/**
 * Tags the zones' pools once after microcephd has started, so that they are tagged before this member creates, repairs
 * or restores a gateway's key. It tags them again whenever this node's gateway has started, because that is when a
 * gateway begins to use a pool that the operator has added to its zone.
 */
export const reconcilePoolTags: ReconcilerFactory = (member) => {
  const { cephNode } = member.deps;
  let checked: { readonly gatewayPid: number | null } | null = null;
  const run = async (signal: AbortSignal): Promise<void> => {
    const ceph = cephNode.commands;
    if (ceph === null || !member.cephView.answers || isGuest(member.journal.entries())) return;
    const gatewayPid = (await cephNode.deps.runner.status(unitName("rgw", member.handle)))?.pid ?? null;
    if (checked?.gatewayPid === gatewayPid) return;
    try {
      await tagZonePools(cephNode.deps, ceph, { deadlineMs: callTimeoutMs, signal });
    } catch (error) {
      // A member without the package radosgw leaves the task to the gateways' hosts.
      if (!isMicrocephError(error, "MISSING_PROGRAM")) throw error;
    }
    checked = { gatewayPid };
  };
  return [
    { triggers: [], failureMessage: "could not check the application tags of the S3 zones' pools yet", run },
  ];
};
