import { evaluateNow } from "#ceph/placement/evaluate.ts";
import { poolList } from "#features/storage/capacity/words.ts";
import { withoutCopy } from "#features/storage/pools/lost-pools.ts";
import { type Loss, lossText, wholeSource } from "#features/storage/snapshots/lost-data.ts";
import { hasCode, withCodes } from "#health/condition.ts";
import { isDiskFailure, isHung } from "#health/osd-faults.ts";
import { mayRun, mention, osdName, recommend, run, say, type Text } from "#health/text.ts";
import { counted } from "#ids/counted.ts";
import type { DiskFacts } from "../facts.ts";
import { pendingRepair } from "../pending-repair.ts";
import { hostOfDisk, type Rule, type Situation } from "../situation.ts";
import { inconsistentGroups, suspectOf, titleOf } from "./disks.ts";

const mostNamed = 5;
/** After a start, the OSDs report their placement groups well within this time. */
const lostAfterMs = 60_000;

const keep = say`Do not erase or discard any disk.`;
const replacePool = say`Copy what is still readable. Only if your backup has the rest and passes ${mention("verifyWholeBackup")}, remove the pool with ${mention("removePool")}, or its whole file system. Then restore it with ${mention("restoreMissing")}.`;

const isDead = (disk: DiskFacts): boolean =>
  !disk.leaving && (disk.fault === "data-missing" || (!isHung(disk.fault) && isDiskFailure(disk)));

/** Data that no disk can read. While a disk is only stopped, that disk's own incident says to bring it back. */
export const unreadableData: Rule = (situation, open) => {
  const { symptoms, stopped, disks, unfound } = situation;
  if (!hasCode(symptoms, "OBJECT_UNFOUND") || !stopped.every(isDead)) return [];
  const serving = disks.filter(({ osd }) => unfound?.osds.includes(osd));
  const disk =
    serving.find(({ devices }) => devices.some(({ signs }) => signs?.length)) ??
    (serving[1] ? undefined : serving[0]);
  const { losses = [], count = 0, brokenPools = [] } = unfound ?? {};
  const more = count - losses.length;
  return [
    {
      id: "unreadable-data",
      code: "DATA_UNREADABLE",
      title: disk
        ? titleOf(disk, suspectOf(disk), "cannot read the only copy of some data")
        : say`No disk can read some of your data.`,
      evidence: [
        ...losses.map((one) => say`This affects ${lossText(one)}.`),
        ...(more > 0 ? [say`To see ${more} more, ${mayRun("listLostData")}.`] : []),
        ...brokenPools.map((pool) => say`The pool ${pool} has lost a directory, a journal or an index.`),
      ],
      data: situation.data(),
      advice: adviceFor(situation),
      nodes: disk ? [hostOfDisk(disk)] : [],
      namesFiles: true,
      explains: withCodes(open, "OBJECT_UNFOUND"),
    },
  ];
};

function adviceFor({ unfound, stopped: [dead], groupStates }: Situation): Text {
  if (unfound === undefined)
    return say`${keep} The cluster is finding out which data is affected. If that takes long, ${mayRun("listLostData")}.`;
  if (unfound.count === 0) return say`${keep} Only contents can be given up safely. ${replacePool}`;
  if (dead !== undefined && groupStates.every((state) => /\bactive\b/.test(state)))
    return say`The failed ${osdName(dead.osd)} may have another copy, so try to make that disk work again. Only if it is beyond repair, ${mayRun("giveUpDisk", { osd: dead.osd })}. You can then give the data up and restore it.`;
  if (unfound.obstacle !== null)
    return say`${keep} The data cannot be given up, because ${unfound.obstacle}.`;
  return say`Give the unreadable parts up, so that you can restore them from a backup. Files get the suffix .microceph-damaged. Files, images and all their snapshots then read older contents or zeros there, for good${recommend("giveUpData", { name: unfound.id })}`;
}

/** Placement groups of which too little is left, although every OSD runs. Their disks have been removed or replaced. */
export const lostGroups: Rule = ({ snapshot, stopped, unservedMs = 0, data }, open) => {
  if (snapshot === null || stopped.length > 0 || unservedMs < lostAfterMs) return [];
  // A new manager shows the groups of an OSD as unknown, and its size as zero, until that OSD has reported.
  if (!snapshot.osds.every(({ up, sizeBytes }) => up && sizeBytes > 0)) return [];
  const pools = snapshot.pools.filter(({ groups }) => groups.some(({ state }) => withoutCopy.test(state)));
  const forecasts = evaluateNow({ ...snapshot, pools }, []).pools;
  // A pool that has too few disks has the same states.
  const lost = forecasts.filter(({ candidates, minSize }) => candidates.domains >= minSize);
  if (lost.length === 0) return [];
  return [
    {
      id: "lost-groups",
      code: "DATA_UNREADABLE",
      title: say`All disks are running, but they lack a part of the ${poolList(lost)}.`,
      data: data(),
      advice: say`${keep} A Ceph expert may be able to recover that part from a removed disk. ${replacePool}`,
      explains: withCodes(open, "PG_AVAILABILITY"),
    },
  ];
};

/** Data that was given up, until it is restored. The advice moves on to the next loss after each restore. */
export const givenUpData: Rule = ({ losses = [], backupTarget: from }) => {
  const open = losses.filter(({ isOpen }) => isOpen);
  if (open.length === 0) return [];
  const next = open.find(({ restoredTo }) => restoredTo === undefined);
  return [
    {
      id: "lost-data",
      code: "DATA_LOST",
      severity: "error",
      title: say`You have given up unreadable parts of your data, and ${counted(open.length, "item")} ${open[1] ? "have" : "has"} not been replaced.`,
      evidence: open.slice(0, mostNamed).map((one) => say`This affects ${lossText(one)}.`),
      advice: restoreAdvice(next, from),
      namesFiles: true,
      explains: [],
    },
  ];
};

function restoreAdvice(next: Loss | undefined, from: string | undefined): Text {
  if (next === undefined)
    return say`Put each restored copy in place of the damaged image or S3 object, and only then ${run("acceptLoss")}`;
  if (from === undefined)
    return say`The cluster has no backup. Replace the data with a copy of your own if you have one, and then ${run("acceptLoss")}`;
  const path = next.path === wholeSource ? {} : { path: next.path };
  return say`If no backup has the data, ${mayRun("acceptLoss")}. Otherwise, restore ${lossText(next)}, and then put the restored copy in place of the damaged one${recommend("restoreLoss", { name: next.source, from, ...path })}`;
}

/** Ceph leaves the snapshots of an object behind when it gives the object up, and no repair removes them. */
export const remainsOfLosses: Rule = ({ losses = [], details, snapshot, groupStates }, open) => {
  const explains = withCodes(open, "PG_DAMAGED", "OSD_SCRUB_ERRORS");
  const group = inconsistentGroups(details.PG_DAMAGED).find((id) =>
    losses.some(({ objects }) => objects.some((one) => one.group === id)),
  );
  const [pool, index = ""] = group?.split(".") ?? [];
  const acting = snapshot?.pools.find(({ id }) => id === Number(pool))?.groups[Number.parseInt(index, 16)]
    ?.acting;
  if (group === undefined || acting === undefined || explains.length === 0) return [];
  return [
    {
      id: "scrub",
      code: "COPIES_DIFFER",
      title: say`A {scrub|routine check} found an inconsistency where you have given data up.`,
      advice:
        pendingRepair({ groupStates }) ??
        say`Restart the disks to remove the remains of that data, and then repair the rest. Data with only one copy is unavailable during a restart${recommend("removeRemains", { group, osds: acting.filter((osd) => osd !== null) })}`,
      explains,
    },
  ];
};
