import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { type Condition, hasCode, withCodes } from "#health/condition.ts";
import { run, say, type Text } from "#health/text.ts";
import { isDataUnavailable } from "../data-effect.ts";
import { hostId, osdSymptoms, outageOf } from "../host-outage.ts";
import { fileSystemEffect } from "../service-effect.ts";
import type { Cause, Rule, Situation } from "../situation.ts";

export const shutdownStates = ["CLUSTER_SHUT_DOWN", "CLUSTER_STARTING"];
/** A standby metadata server takes over within this time, also if it must wait for a client that has vanished. */
const longestTakeoverMs = 300_000;
/** A maintenance keeps Ceph from restoring copies and suppresses alerts, so it must not last unnoticed. */
const forgottenAfterMs = 86_400_000;

export const maintenance: Rule = (situation, open) =>
  situation.mesh.members
    .filter((member) => isMaintainedByOperator(situation, member))
    .map((member): Cause => {
      const { id, name, handle } = member;
      const isOff = situation.silent.includes(member);
      const disks = situation.stopped.filter((disk) => disk.member === id);
      // microcephd runs before the host's Ceph daemons have started, and after they have stopped.
      const isRestarting =
        hasCode(open, "MON_DOWN", "MONITORS_FEW") && situation.missingMonitors.includes(handle);
      const outage = outageOf(situation, isOff || isRestarting ? [member] : []);
      const isOwn = ({ subject }: Condition): boolean => subject.member?.id === id;
      const data = isOff || disks.length > 0 ? situation.data() : null;
      const offMs = isOff && member.lastSeen !== null ? situation.now - Date.parse(member.lastSeen) : 0;
      const isTakeoverStuck = offMs >= longestTakeoverMs && fileSystemEffect(situation).length > 0;
      const lastedMs = situation.now - (situation.maintainedSince.get(handle) ?? situation.now);
      const isLong = lastedMs >= forgottenAfterMs;
      const isForgotten = isLong || Number.isNaN(lastedMs);
      const state = isLong ? "has been in maintenance for more than a day" : "is in maintenance";
      const planned = !isDataUnavailable(situation, data) && !isTakeoverStuck && !isForgotten;
      return {
        id: `maintenance:${handle}`,
        code: "IN_MAINTENANCE",
        severity: isForgotten ? "warning" : "info",
        title:
          planned && hasTurn(situation, id)
            ? say`${name} is ${isOff ? "offline" : "in maintenance"} for a planned update or reboot.`
            : say`${name} ${state}${isOff ? " and does not answer" : ""}.`,
        data,
        services: outage.services,
        advice: adviceFor(situation, member, isOff),
        nodes: [member],
        planned,
        absorbs: [hostId(member), ...outage.absorbs, ...disks.map(({ osd }) => `osd:${osd}`)],
        explains: [
          ...outage.explains,
          ...(disks.length > 0 ? osdSymptoms(situation, disks) : []),
          ...withCodes(open, "IN_MAINTENANCE"),
          // Backups that become overdue during a long maintenance still alert.
          ...withCodes(open, "BACKUP_STOPPED").filter(isOwn),
          ...(areFlagsOfMaintenance(situation) ? withCodes(open, "OSD_FLAGS") : []),
        ],
      };
    });

function adviceFor(situation: Situation, { id, name, rebooting }: MemberStatus, isOff: boolean): Text {
  if (hasTurn(situation, id))
    return say`No action is needed. The cluster is updating or rebooting ${name}, and ends the maintenance by itself.`;
  return rebooting
    ? say`${name} was shut down or rebooted. The maintenance ends by itself when ${name} has started again.`
    : say`When you are done, ${isOff ? `start ${name} and ` : ""}${run("endMaintenance", { member: { id, name } })}`;
}

function hasTurn({ symptoms }: Situation, id: string): boolean {
  return withCodes(symptoms, "ROLLOUT_RUNNING").some(({ subject }) => subject.member?.id === id);
}

/** A shutdown puts every member into maintenance too, but raises no condition for that, and ends it by itself. */
function isMaintainedByOperator({ symptoms }: Situation, { id, maintenance }: MemberStatus): boolean {
  if (!maintenance || !hasCode(symptoms, ...shutdownStates)) return maintenance === true;
  return withCodes(symptoms, "IN_MAINTENANCE").some(({ subject }) => subject.member?.id === id);
}

/** Whether each host or OSD with a flag is in maintenance. Before the details are read, that is assumed. */
function areFlagsOfMaintenance({ details, mesh, disks }: Situation): boolean {
  const maintained = mesh.members.filter((member) => member.maintenance);
  const targets = maintained.flatMap(({ id, handle }) => [
    `host ${handle}`,
    ...disks.filter(({ member }) => member === id).map(({ osd }) => `osd.${osd}`),
  ]);
  return (details.OSD_FLAGS ?? []).every((line) => targets.some((one) => line === `${one} has flags noout`));
}
