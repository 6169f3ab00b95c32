import { listed } from "#features/storage/capacity/words.ts";
import { cephReports, slowPings, slowRequests } from "#health/ceph-checks.ts";
import { type Condition, hasCode, withCodes } from "#health/condition.ts";
import { isDiskFailure, isHung, isOutOfSpace, noticeWording } from "#health/osd-faults.ts";
import { mayRun, osdName, recommend, run, say, type Text, withCommand, worded } from "#health/text.ts";
import { counted } from "#ids/counted.ts";
import type { OsdDevice } from "#state/document/cluster-document.ts";
import { isDataUnavailable } from "../data-effect.ts";
import { acceptanceAdvice } from "../devices/smart-conditions.ts";
import type { DiskFacts } from "../facts.ts";
import { clearingCalls } from "../flags.ts";
import { healingOf } from "../healing.ts";
import { canAddFirst, continueWithoutAdvice, reconnectAdvice } from "../kept-disk.ts";
import { keepDisk } from "../needed-disk.ts";
import { pendingRepair } from "../pending-repair.ts";
import { checksOfOsd } from "../service-effect.ts";
import { type Cause, hostOfDisk, isFormerCrash, type Rule, type Situation, wordingOf } from "../situation.ts";

/** Ceph's checks that accuse the device of one OSD. */
const deviceChecks = [
  "DEVICE_HEALTH",
  "DEVICE_HEALTH_IN_USE",
  "OSD_TOO_MANY_REPAIRS",
  "BLUESTORE_SPURIOUS_READ_ERRORS",
];
/** Ceph raises these checks for a day after a single delay of five seconds. */
const slowChecks: Readonly<Record<string, OsdDevice["role"]>> = {
  BLUESTORE_SLOW_OP_ALERT: "data",
  BLOCK_DEVICE_STALLED_READ_ALERT: "data",
  DB_DEVICE_STALLED_READ_ALERT: "db",
  WAL_DEVICE_STALLED_READ_ALERT: "wal",
};
/** From this number of recent crashes on, the disk is the likely cause. */
const suspiciousCrashes = 3;
/** Disks of the same nominal size differ slightly. */
const sameSize = 0.99;

/**
 * Reports one incident for each OSD that is down or whose disk shows signs of failing. OSDs that share a failed DB or
 * WAL device also share one incident.
 */
export const disks: Rule = (situation) => {
  const causes = situation.disks.flatMap((disk) => causeOf(situation, disk) ?? []);
  const byDevice = Map.groupBy(causes, ({ id, nodes, device }) =>
    device === undefined || device.role === "data"
      ? id
      : `${nodes?.[0]?.id ?? nodes?.[0]?.name} ${device.name}`,
  );
  return [...byDevice.values()].flatMap(([first, ...others]): Cause[] => {
    if (first === undefined) return [];
    if (others.length === 0) return [first];
    const shared = say`This device also serves ${listed(others.map(({ osd }) => `osd.${osd}`))}.`;
    return [
      {
        ...first,
        evidence: [...(first.evidence ?? []), shared],
        absorbs: others.map(({ id }) => id),
        explains: [first, ...others].flatMap(({ explains }) => explains),
      },
    ];
  });
};

/** `device` is the device that has failed or is failing. */
type Diagnosis = Omit<Cause, "id" | "explains"> & { readonly device?: OsdDevice | undefined };

function causeOf(situation: Situation, disk: DiskFacts): (Cause & Diagnosis & Pick<DiskFacts, "osd">) | null {
  const { symptoms } = situation;
  const { osd, damagedGroups } = disk;
  const own = symptoms.filter((one) => one.subject.daemon === `osd.${osd}` && !isFormerCrash(situation, one));
  const stop = situation.stopped.includes(disk) ? outage(situation, disk, own) : null;
  const diagnosis = stop ?? warning(situation, disk, own);
  if (diagnosis === null) return null;
  const codes = [
    ...(stop === null ? [] : checksOfOsd),
    // An OSD that was stopped on purpose makes nobody wait.
    ...(stop === null || stop.planned ? [] : [...slowRequests, ...slowPings]),
    ...(damagedGroups.length > 0 && isAllDamageLocated(situation) ? ["PG_DAMAGED", "OSD_SCRUB_ERRORS"] : []),
  ];
  const explains = [
    ...own,
    ...withCodes(symptoms, ...codes).filter(({ subject }) => subject.daemon === undefined),
  ];
  return { id: `osd:${osd}`, osd, data: situation.data(), nodes: [hostOfDisk(disk)], ...diagnosis, explains };
}

/** Null for an OSD that is only starting, before Ceph misses it. */
function outage(situation: Situation, disk: DiskFacts, own: readonly Condition[]): Diagnosis | null {
  const { osd, node, member, process, map, fault } = disk;
  const exit = situation.exits.find((one) => one.member.id === member && one.osd === osd);
  const reason = disk.reason ?? exit?.error ?? "";
  const { logLines } = disk.reason === null ? (exit ?? {}) : disk;
  const automatic = healingOf(situation, [disk]);
  const named = say`${osdName(osd)} on ${node}`;
  if (disk.leaving) {
    return {
      code: "DISK_LEAVING",
      title: say`${named} is being removed or replaced.`,
      advice:
        reconnectAdvice(situation, disk) ??
        say`If you have taken this disk out, keep it unchanged until the job has ended. To see the progress, or what the job is waiting for, ${run("showJobs")}`,
      planned: !isDataUnavailable(situation, situation.data()),
    };
  }
  if (fault === "stopped") {
    return {
      code: "OSD_STOPPED",
      title: say`${named} was stopped by an operator.`,
      automatic,
      advice: say`Start it again${recommend("startDisk", { osd })}`,
      planned: !isDataUnavailable(situation, situation.data()),
    };
  }
  if (isHung(fault)) return hang(situation, disk, own, automatic);
  const notice = noticeWording(fault, osd);
  const evidence = [
    ...(reason === "" ? [] : [say`The OSD reports: ${notice?.problem ?? reason}`]),
    ...signsOf(disk, own),
  ];
  if (fault === "data-missing" || fault === "part-missing") {
    const device = disk.devices.find(({ role }) => (role === "data") === (fault === "data-missing"));
    const first = say`Check the disk's cables. If they are in order, switch the disk or ${node} off and on. {The OSD|The disk} starts by itself when {the disk|it} is back.`;
    return {
      code: "DISK_MISSING",
      device,
      title: titleOf(disk, device, "has disappeared"),
      evidence,
      logLines,
      automatic,
      advice: continueWithoutAdvice(situation, disk) ?? replacement(situation, disk, device, first),
    };
  }
  if (isDiskFailure({ fault, reason, logLines })) {
    const device = suspectOf(disk);
    return {
      code: "DISK_FAILED",
      device,
      title: titleOf(disk, device, "has failed"),
      evidence,
      logLines,
      automatic,
      advice: continueWithoutAdvice(situation, disk) ?? replacement(situation, disk, device),
    };
  }
  const isMissed = hasCode(situation.symptoms, "OSD_DOWN") || map?.in === false;
  if (exit === undefined && !isMissed) return null;
  if (disk.isRestarting) {
    return {
      code: "OSD_DOWN",
      title: say`${named} is being restarted.`,
      evidence: exit === undefined ? signsOf(disk, own) : evidence,
      logLines: exit && logLines,
      advice: say`To see the progress, ${run("showJobs")}`,
    };
  }
  if (disk.path === null && member !== null) {
    return {
      code: "OSD_DOWN",
      title: worded(say`osd.${osd} has no disk on ${node}.`, say`${node} cannot find disk ${osd}.`),
      automatic,
      advice: say`If the {OSD's disk|disk} is still in ${node}, ${mayRun("adoptDisks", { member: { id: member, name: node } })}{ there|}. If the disk is gone and you have not started a replacement yet, ${run("replaceDisk", { osd })}`,
    };
  }
  if (isOutOfSpace({ fault, reason, logLines }) && disk.path !== null) {
    const title = say`${named} has stopped, because it is completely full.`;
    return {
      code: "OSD_DOWN",
      title,
      evidence,
      logLines,
      advice: overfilledAdvice(situation, disk, disk.path),
    };
  }
  if (process === null) {
    return { code: "OSD_DOWN", title: say`${named} is down.`, automatic, advice: say`Start ${named}.` };
  }
  const isRunning = exit === undefined && (process === "running" || process === "starting");
  const calls = isRunning ? clearingCalls(situation, [disk], "noup") : [];
  if (calls.length > 0) {
    const title = say`${named} is running, but Ceph's flag noup keeps it down.`;
    return { code: "OSD_DOWN", title, automatic, advice: say`To clear the flag, ${run("ceph", { calls })}` };
  }
  const restart = isRunning
    ? say`If the {OSD|disk} is not up in a few minutes, check the network of ${node} and restart the {OSD|disk}`
    : say`If an error is shown {above|under Details}, correct its cause. Then restart the {OSD|disk}`;
  return {
    code: "OSD_DOWN",
    title: say`${named} ${isRunning ? "is running, but is still starting or does not respond" : "is not running"}.`,
    evidence,
    logLines,
    automatic,
    advice: notice?.advice ?? say`${restart}${recommend("restartDisk", { osd })}`,
  };
}

/** An OSD needs free space to start, so it cannot delete anything, or hand its data to a new disk. */
function overfilledAdvice(situation: Situation, disk: DiskFacts, path: string): Text {
  const [{ stopped }, { osd, node }] = [situation, disk];
  const dead = stopped.find((one) => one.node === node && isDiskFailure(one));
  if (dead !== undefined) return say`First bring back or replace ${osdName(dead.osd)}, which is down too.`;
  const recreate = say`If the disks of ${node} are too small for its data, add a disk first. Then erase the full disk, and {Ceph|the cluster} rebuilds its data from the other copies${recommend("recreateDisk", { osd, path })}`;
  return keepDisk(situation, disk, suspectOf(disk), say`A restart frees no space.`) ?? recreate;
}

/** `healing` is what Ceph does about the missing copies once the OSD is down. */
function hang(
  situation: Situation,
  disk: DiskFacts,
  own: readonly Condition[],
  healing: Text | null,
): Diagnosis {
  const device = disk.devices.find((one) => one.isHung);
  const whileUp =
    disk.fault === "hung-needed"
      ? say`The {OSD|disk} is not taken down, because the other disks cannot serve all of its data. Reads and writes continue when enough disks answer again.`
      : say`The {OSD|disk} is taken down as soon as the cluster has confirmed that the other disks can serve its data.`;
  const whileDown = say`The {OSD|disk} was taken down, and returns by itself when {the disk|it} answers again.${healing === null ? "" : say` ${healing}`}`;
  const first = say`Check the disk's cables and power supply, or restart ${disk.node}.`;
  return {
    code: "DISK_HUNG",
    device,
    title: titleOf(disk, device, "does not answer"),
    evidence: [say`The disk has completed no request for more than 30 seconds.`, ...signsOf(disk, own)],
    automatic: disk.map?.up === false ? whileDown : whileUp,
    advice: replacement(situation, disk, device, first),
  };
}

/** Null if nothing is wrong with a running OSD. */
function warning(situation: Situation, disk: DiskFacts, own: readonly Condition[]): Diagnosis | null {
  const { osd, damagedGroups } = disk;
  const reason = hasCode(own, "OSD_FAILING") ? disk.reason : null;
  const notice = reason === null ? null : noticeWording(disk.fault, osd);
  const signs = [
    ...(reason === null ? [] : [say`The OSD reports: ${notice?.problem ?? reason}`]),
    ...signsOf(disk, own),
  ];
  const device = suspectOf(disk);
  if (damagedGroups.length > 0) {
    const groups = `${counted(damagedGroups.length, "placement group")} (${listed(damagedGroups)})`;
    const again = say`If this happens again, replace the disk${withCommand("replaceDisk", replacementOf(situation, disk))}`;
    return {
      code: "DISK_DAMAGED_DATA",
      severity: "error",
      title: titleOf(disk, device, "has returned damaged data"),
      evidence: [
        say`A scrub found that the copies on this disk are unreadable or wrong in ${groups}.`,
        ...signs,
      ],
      advice:
        pendingRepair(situation) ??
        say`Repair the damaged copies from the intact copies. ${again}. To repair the copies, ${run("repairCopies", { groups: damagedGroups })}`,
    };
  }
  if (signs.length === 0) return slowness(situation, disk, own);
  const acceptance =
    device?.isAcceptable && disk.member !== null && signs.length === device.signs?.length
      ? acceptanceAdvice({ id: disk.member, name: disk.node }, device.serial)
      : "";
  // The disk is needed only because the maintenance has taken another copy away.
  const absent = situation.mesh.members.find(({ id, maintenance }) => maintenance && id !== disk.member);
  const wait = absent && say`Keep this disk until the maintenance of ${absent.name} ends. Then replace it.`;
  return {
    code: "DISK_FAILING",
    device,
    title: titleOf(disk, device, "is failing"),
    evidence: signs,
    advice:
      (disk.fault === "failing-needed" ? wait : null) ??
      (canAddFirst(situation, disk) ? null : notice?.advice) ??
      say`${acceptance}${replacement(situation, disk, device)}`,
  };
}

/** Null if Ceph has seen no delay of the OSD's devices. */
function slowness(situation: Situation, disk: DiskFacts, own: readonly Condition[]): Diagnosis | null {
  const delays = own.filter(({ code }) => code in slowChecks);
  if (delays[0] === undefined) return null;
  const role = slowChecks[delays[0].code];
  const device = disk.devices.find((one) => one.role === role);
  const evidence = delays.map(reported);
  const [lasting] = withCodes(own, "DISK_SLOW");
  if (lasting !== undefined) {
    return {
      ...wordingOf(lasting),
      code: "DISK_SLOW",
      device,
      title: titleOf(disk, device, "is much slower than similar disks"),
      evidence: [lasting.problem, ...evidence],
      advice: replacement(
        situation,
        disk,
        device,
        say`Check the disk's cables. To measure all disks, ${mayRun("bench")}.`,
      ),
    };
  }
  return {
    code: "DISK_DELAYED",
    device,
    title: titleOf(disk, device, "has been slow"),
    evidence,
    automatic: say`This warning ends after a day without another slow operation.`,
    advice: say`A single slow operation is harmless. If the warning keeps returning, check the disk's cables, or replace the disk.`,
  };
}

/** A health check in Ceph's own words. */
export function reported({ quoted = "" }: Condition): Text {
  return cephReports(quoted);
}

/** The placement groups that the detail of PG_DAMAGED calls inconsistent. */
export function inconsistentGroups(lines: readonly string[] = []): string[] {
  return lines.flatMap((line) => /^pg (\d+\.[0-9a-f]+) is \S*inconsistent/.exec(line)?.[1] ?? []);
}

function isAllDamageLocated({ details, disks }: Situation): boolean {
  const located = disks.flatMap(({ damagedGroups }) => damagedGroups);
  return inconsistentGroups(details.PG_DAMAGED).every((group) => located.includes(group));
}

function signsOf({ devices }: DiskFacts, own: readonly Condition[]): Text[] {
  const crashes = withCodes(own, "RECENT_CRASH").length;
  return [
    ...devices.flatMap(({ signs = [] }) => signs.map((sign) => say`${sign}`)),
    ...withCodes(own, ...deviceChecks).map(reported),
    ...(crashes >= suspiciousCrashes ? [say`Its OSD has crashed ${crashes} times recently.`] : []),
  ];
}

export function suspectOf({ devices }: DiskFacts): OsdDevice | undefined {
  return devices.find(({ signs = [] }) => signs.length > 0) ?? devices.find(({ role }) => role === "data");
}

/** `Disk sdb in n3 has failed (osd.3, WD40EFRX, serial WCC7K1234).` */
export function titleOf({ osd, node, path }: DiskFacts, device: OsdDevice | undefined, state: string): Text {
  const role = device === undefined || device.role === "data" ? "" : `${device.role.toUpperCase()} of `;
  const identity = [device?.model || [], device?.serial ? `serial ${device.serial}` : []].flat();
  const name = device?.name ?? path;
  return say`${name === null ? "A disk" : `Disk ${name}`} in ${node} ${state} (${role}${osdName(osd)}${identity.map((part) => `, ${part}`).join("")}).`;
}

function replacementOf(situation: Situation, disk: DiskFacts): { osd: number; addFirst?: boolean } {
  const { osd, fault } = disk;
  if (canAddFirst(situation, disk)) return { osd, addFirst: true };
  // The command would keep an absent disk's OSD, and refuse if it cannot. A disk that is present is never given up here.
  return fault === "data-missing" ? { osd, addFirst: false } : { osd };
}

/** `first` is what to try before the disk is given up. */
function replacement(
  situation: Situation,
  disk: DiskFacts,
  device: OsdDevice | undefined,
  first?: Text,
): Text {
  const { osd, node } = disk;
  const keep = keepDisk(situation, disk, device, first);
  if (keep !== null) return keep;
  const lead = first === undefined ? "" : say`${first} If the disk is broken, `;
  if (device !== undefined && device.role !== "data" && disk.path !== null) {
    return say`${lead}create the {OSD|disk} again without that device. {Ceph|The cluster} rebuilds its data from the other copies${recommend("recreateDisk", { osd, path: disk.path, withoutDb: true })}`;
  }
  const [spare] = situation.spares
    .filter((one) => one.node === node && one.bytes >= (device?.bytes ?? 0) * sameSize)
    .toSorted((a, b) => a.bytes - b.bytes);
  const how = replacementOf(situation, disk);
  return spare === undefined
    ? say`${lead}install a new disk in ${node}, and {run this with its path|replace the old disk with it}${recommend("replaceDisk", how)}`
    : say`${lead}replace it with the empty disk that ${node} has${recommend("replaceDisk", { ...how, path: spare.path })}`;
}
