import { percent } from "#features/storage/capacity/words.ts";
import { hasCode } from "#health/condition.ts";
import { mayRun, osdName, say, type Text, worded } from "#health/text.ts";
import type { DiskFacts } from "./facts.ts";
import { clearingCalls } from "./flags.ts";
import { announcedTime, roughly } from "./roughly.ts";
import type { Situation } from "./situation.ts";

/** Ceph marks no further OSD out by itself below this share of OSDs that are in (mon_osd_min_in_ratio). */
const leastInRatio = 0.75;

/** What Ceph will do about the copies on these stopped OSDs, which are on one host; null if that is not known. */
export function healingOf(situation: Situation, disks: readonly DiskFacts[]): Text | null {
  const { health, canHeal, delays, now } = situation;
  if (disks.length === 0 || health === null || health.answers === false) return null;
  const isOut = disks.every(({ map }) => map?.in === false);
  if (isOut && situation.data()?.state === "safe")
    return say`{Ceph|The cluster} has restored all copies on other disks.`;
  const rebuild = situation.rebuilds?.find(({ osd }) => disks.some((disk) => disk.osd === osd));
  if (rebuild !== undefined) {
    const effect = say`${osdName(rebuild.receiver.id)} would become ${percent(rebuild.receiver.fill)} full`;
    const out = disks.flatMap(({ osd, map }) => (map?.in === false ? osd : []));
    if (rebuild.canWait && !out.includes(rebuild.osd))
      return say`{Ceph|The cluster} does not restore the missing copies on other disks, because ${effect} and writes could stop. It starts when there is enough free space, or when another copy is lost.`;
    const stop = say` To stop the copying until the disk is replaced, ${mayRun("ceph", { calls: [`osd in ${out.join(" ")}`] })}.`;
    const undo = rebuild.canWait ? worded(stop, say``) : "";
    return say`{Ceph|The cluster} restores as many of the missing copies as fit. With all of them, ${effect}, so writes can stop.${undo}`;
  }
  if (canHeal === null) return null;
  if (!canHeal)
    return say`{Ceph|The cluster} cannot restore the missing copies by itself, because no other disk can take them.`;
  const flag = holdingFlag(situation, disks, isOut);
  if (flag !== undefined)
    return say`{Ceph|The cluster} does not restore the missing copies while the flag ${flag} is set.`;
  if (isOut) return restoring(situation);
  if (delays.markOut === null) return null;
  if (delays.markOut === 0 || health.osds.in < health.osds.total * leastInRatio) {
    return say`{Ceph|The cluster} does not restore the missing copies by itself.`;
  }
  const since = Math.max(...disks.map(({ downSince }) => downSince ?? now));
  const wait = announcedTime(delays.markOut - (now - since) / 1000);
  return wait === null
    ? say`{Ceph|The cluster} has not yet started to restore the missing copies on other disks, although that is overdue.`
    : say`{Ceph|The cluster} starts to restore the missing copies on other disks within ${wait}.`;
}

export function restoring({ health, symptoms, groupStates }: Situation): Text {
  const seconds = health?.recovery?.secondsLeft ?? null;
  const isFull = seconds === null && hasCode(symptoms, "OSD_FULL", "OSD_BACKFILLFULL");
  if (isFull || groupStates.some((state) => state.includes("toofull")))
    return say`{Ceph|The cluster} cannot restore all missing copies until the disks have more free space.`;
  return seconds === null
    ? say`{Ceph|The cluster} restores the missing copies by itself, but no data is moving at this moment.`
    : say`{Ceph|The cluster} is restoring the missing copies, and will finish in about ${roughly(seconds)}.`;
}

function holdingFlag(situation: Situation, disks: readonly DiskFacts[], isOut: boolean): string | undefined {
  const flags = ["norecover", "nobackfill", ...(isOut ? [] : ["noout"])];
  return flags.find((flag) => clearingCalls(situation, disks, flag).length > 0);
}
