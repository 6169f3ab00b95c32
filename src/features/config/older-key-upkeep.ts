import { olderKeyHolders } from "../../ceph/command/ciphers.ts";
import type { Upkeep } from "../../node/member/upkeep-task.ts";
import { chosenOlderKeys, reconcileMutes, recordOlderKey, refuseUnusedOlderKeys } from "./older-keys.ts";

const callMs = 30_000;
/** A choice is recorded before its key is created. It is dropped when the key has been missing for this long. */
const missingKeyGraceMs = 120_000;

/** On the leader: drops the choices whose older key no longer exists, and keeps our health mutes up to date. */
export const reconcileOlderKeys: Upkeep = (member) => {
  let missingSince = new Map<string, number>();
  const run = async (signal: AbortSignal): Promise<void> => {
    const { cephView, deps } = member;
    const chosen = chosenOlderKeys(member);
    if (chosen.length === 0) missingSince.clear();
    if (chosen.length === 0 && !cephView.olderKeys?.mutes.some(({ isOurs }) => isOurs)) return;
    const ceph = deps.cephNode.commands;
    if (ceph === null || !cephView.answers || member.quorum.report().holder !== member.self) {
      missingSince.clear();
      return;
    }
    const call = { deadlineMs: callMs, signal };
    const holders = await olderKeyHolders(ceph, call);
    const now = deps.steadyNow();
    const missing = chosen.filter((entity) => !holders.includes(entity));
    missingSince = new Map(missing.map((entity) => [entity, missingSince.get(entity) ?? now]));
    const stale = missing.filter((entity) => now - (missingSince.get(entity) ?? now) >= missingKeyGraceMs);
    if (stale.length > 0 && stale.length === chosen.length) await refuseUnusedOlderKeys(member, call);
    for (const entity of stale) recordOlderKey(member, entity, false);
    await reconcileMutes(member, call);
  };
  return [{ follows: ["document"], trouble: "the health mutes for older keys could not be updated", run }];
};
