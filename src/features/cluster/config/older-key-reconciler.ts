import { olderKeyHolders } from "#ceph/command/ciphers.ts";
import { olderTypeCheck, planMutes } from "#ceph/plan/key-mutes.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";
import {
  chosenOlderKeys,
  keepsOlderCipher,
  reconcileMutes,
  recordOlderKey,
  refuseUnusedOlderKeys,
} from "./older-keys.ts";

const callMs = 30_000;
/** A choice is recorded before its key is created. It is dropped when the key has been missing for this long. */
const missingKeyGraceMs = 120_000;

/**
 * Drops the choices whose older key no longer exists, and keeps our health mutes up to date. Every member does this.
 * In the steady state the cached health report is enough.
 */
export const reconcileOlderKeys: ReconcilerFactory = (member) => {
  let missingSince = new Map<string, number>();
  const run = async (signal: AbortSignal): Promise<void> => {
    const { cephView, deps } = member;
    // A member that is cut off from the others may not know of the latest choices.
    if (!cephView.answers || !member.quorum.report().ok) {
      missingSince.clear();
      return;
    }
    const call = { deadlineMs: callMs, signal };
    const chosen = chosenOlderKeys(member);
    const health = cephView.olderKeys ?? { holders: [], checks: [], mutes: [] };
    const now = deps.steadyNow();
    const missing = chosen.filter((entity) => !health.holders.includes(entity));
    missingSince = new Map(missing.map((entity) => [entity, missingSince.get(entity) ?? now]));
    const overdue = missing.filter((entity) => now - (missingSince.get(entity) ?? now) >= missingKeyGraceMs);
    if (overdue.length > 0) {
      // A Ceph with only one key type lists no keys in its health report.
      const holders = await olderKeyHolders(commandsOf(member), call);
      const stale = overdue.filter((entity) => !holders.includes(entity));
      if (stale.length === chosen.length) await refuseUnusedOlderKeys(member, call);
      for (const entity of stale) recordOlderKey(member, entity, false);
      for (const entity of overdue) missingSince.delete(entity);
    }
    const acceptsOlderKeys = health.checks.some(({ code }) => code === olderTypeCheck);
    const isClusterWide = keepsOlderCipher(member);
    if (planMutes({ ...health, chosen, acceptsOlderKeys, isClusterWide }).length > 0 || overdue.length > 0) {
      await reconcileMutes(member, call);
    }
  };
  return [
    {
      triggers: ["document"],
      failureMessage: "could not mute or unmute Ceph's health warnings about keys of the older type (aes)",
      run,
    },
  ];
};
