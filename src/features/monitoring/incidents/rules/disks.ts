import { counted } from "../../../../ids/counted.ts";
import { shellWord } from "../../../../ids/shell-word.ts";
import type { OsdDevice } from "../../../../state/document/cluster-document.ts";
import { listed } from "../../../storage/capacity/words.ts";
import type { Action } from "../contract.ts";
import { isDataUnavailable } from "../data-effect.ts";
import type { DiskFacts } from "../facts.ts";
import { healingOf } from "../healing.ts";
import { checksOfOsd, slowPings, slowRequests } from "../service-effect.ts";
import type { Cause, Rule, Situation } from "../situation.ts";
import { hasCode, type Symptom, withCodes } from "../symptoms.ts";
import { actionOf, problemAndRemedy, sentence } from "../words.ts";

/** What an OSD logs when its device fails or has lost its contents (BlueStore.cc, KernelDevice.cc, RocksDB). */
const deviceFault =
  /bdev.label|(?:read|decode) label|Input\/output error|Unexpected IO error|unexpected aio|Corruption|bad crc|crashed or stalled/i;
/** After these errors, such a message says nothing about the disk. Signal 9 usually means a lack of memory. */
const hostFault = /signal 9\b|denied|not permitted|busy|No space|temporarily unavailable|allocate memory/i;
/** Ceph's checks that accuse the device of one OSD. */
const deviceChecks = [
  "DEVICE_HEALTH",
  "DEVICE_HEALTH_IN_USE",
  "OSD_TOO_MANY_REPAIRS",
  "BLUESTORE_SPURIOUS_READ_ERRORS",
];
/** Ceph raises these checks for a day after a single delay of five seconds, as when a disk spins up. */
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
    device === undefined || device.role === "data" ? id : `${nodes} ${device.name}`,
  );
  return [...byDevice.values()].flatMap(([first, ...others]): Cause[] => {
    if (first === undefined) return [];
    if (others.length === 0) return [first];
    const shared = `This device also serves ${listed(others.map(({ osd }) => `osd.${osd}`))}.`;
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
type Finding = Omit<Cause, "id" | "explains"> & { readonly device?: OsdDevice | undefined };

function causeOf(situation: Situation, disk: DiskFacts): (Cause & Finding & Pick<DiskFacts, "osd">) | null {
  const { symptoms } = situation;
  const { osd, node, damagedGroups } = disk;
  const own = symptoms.filter(({ daemon }) => daemon === `osd.${osd}`);
  const stop = situation.stopped.includes(disk) ? outage(situation, disk, own) : null;
  const finding = stop ?? warning(situation, disk, own);
  if (finding === null) return null;
  const codes = [
    ...(stop === null ? [] : checksOfOsd),
    // An OSD that was stopped on purpose makes nobody wait.
    ...(stop === null || stop.planned ? [] : [...slowRequests, ...slowPings]),
    ...(damagedGroups.length > 0 && isAllDamageLocated(situation) ? ["PG_DAMAGED", "OSD_SCRUB_ERRORS"] : []),
  ];
  const explains = [...own, ...withCodes(symptoms, ...codes).filter(({ daemon }) => daemon === undefined)];
  return { id: `osd:${osd}`, osd, data: situation.data(), nodes: [node], ...finding, explains };
}

/** Null for an OSD that is only starting, before Ceph misses it. */
function outage(situation: Situation, disk: DiskFacts, own: readonly Symptom[]): Finding | null {
  const { osd, node, process, map } = disk;
  const exit = situation.exits.find((one) => one.node === node && one.osd === osd);
  const reason = disk.reason ?? exit?.error ?? "";
  const automatic = healingOf(situation, [disk]);
  if (disk.leaving) {
    const action = {
      text: "To see the progress, or what the job is waiting for, run:",
      command: "microceph jobs list",
    };
    const title = `osd.${osd} on ${node} is being removed or replaced.`;
    return { code: "DISK_LEAVING", title, action, planned: !isDataUnavailable(situation, situation.data()) };
  }
  if (reason === "stopped by an operator") {
    return {
      code: "OSD_STOPPED",
      title: `osd.${osd} on ${node} was stopped by an operator.`,
      automatic,
      action: { text: "Start it again:", command: `microceph disk start ${osd}` },
      planned: !isDataUnavailable(situation, situation.data()),
    };
  }
  const { problem, remedy } = problemAndRemedy(reason.replace(/starts again in [\d.]+ s(?:; )?/, ""));
  const evidence = [
    ...(problem === "" ? [] : [sentence(`The OSD reports: ${problem.replace(/; $/, "")}`)]),
    ...signsOf(disk, own),
  ];
  const missing = /(\S+) is missing/.exec(reason)?.[1];
  if (missing !== undefined) {
    const device = disk.devices.find(({ role }) => (role === "data") === (missing === disk.path));
    const action = replacement(
      situation,
      disk,
      device,
      "Check the disk's cables. The OSD starts by itself when the disk is back.",
    );
    return {
      code: "DISK_MISSING",
      device,
      title: titleOf(disk, device, "has disappeared"),
      evidence,
      automatic,
      action,
    };
  }
  if (deviceFault.test(reason) && !hostFault.test(reason)) {
    const device = suspectOf(disk);
    const action = replacement(situation, disk, device);
    return {
      code: "DISK_FAILED",
      device,
      title: titleOf(disk, device, "has failed"),
      evidence,
      automatic,
      action,
    };
  }
  const isMissed = hasCode(situation.symptoms, "OSD_DOWN") || map?.in === false;
  if (exit === undefined && !isMissed) return null;
  if (disk.path === null && situation.mesh.members.some(({ name }) => name === node)) {
    const text = `If the OSD's disk is still in ${node}, run \`microceph disk adopt\` there. If the disk is gone and you have not started a replacement yet, run:`;
    const action = { text, command: `microceph disk replace ${osd} PATH` };
    return { code: "OSD_DOWN", title: `osd.${osd} has no disk on ${node}.`, automatic, action };
  }
  if (process === null) {
    const action = { text: `Start osd.${osd} on ${node}.`, command: null };
    return { code: "OSD_DOWN", title: `osd.${osd} on ${node} is down.`, automatic, action };
  }
  const isRunning = exit === undefined && (process === "running" || process === "starting");
  const restart = {
    text: isRunning
      ? `If the OSD is not up in a few minutes, check the network of ${node} and restart the OSD:`
      : "If an error is shown above, correct its cause. Then restart the OSD:",
    command: `microceph disk restart ${osd}`,
  };
  return {
    code: "OSD_DOWN",
    title: `osd.${osd} on ${node} ${isRunning ? "is running, but is still starting or does not respond" : "is not running"}.`,
    evidence,
    automatic,
    action: remedy === null ? restart : actionOf(remedy),
  };
}

/** Null if nothing is wrong with a running OSD. */
function warning(situation: Situation, disk: DiskFacts, own: readonly Symptom[]): Finding | null {
  const { damagedGroups } = disk;
  const reported =
    withCodes(own, "OSD_FAILING").length > 0 && disk.reason !== null ? problemAndRemedy(disk.reason) : null;
  const signs = [
    ...(reported === null ? [] : [sentence(`The OSD reports: ${reported.problem}`)]),
    ...signsOf(disk, own),
  ];
  const device = suspectOf(disk);
  if (damagedGroups.length > 0) {
    const groups = `${counted(damagedGroups.length, "placement group")} (${listed(damagedGroups)})`;
    return {
      code: "DISK_DAMAGED_DATA",
      severity: "error",
      title: titleOf(disk, device, "has returned damaged data"),
      evidence: [
        `A scrub found that the copies on this disk are unreadable or wrong in ${groups}.`,
        ...signs,
      ],
      action: {
        text: `Repair the damaged copies from the intact copies. If this happens again, replace the disk with \`microceph disk replace ${disk.osd} PATH\`.`,
        command: repairCommand(damagedGroups),
      },
    };
  }
  if (signs.length === 0) return slowness(disk, own);
  const action = reported?.remedy ? actionOf(reported.remedy) : replacement(situation, disk, device);
  return {
    code: "DISK_FAILING",
    device,
    title: titleOf(disk, device, "is failing"),
    evidence: signs,
    action,
  };
}

/** Null if Ceph has seen no delay of the OSD's devices. */
function slowness(disk: DiskFacts, own: readonly Symptom[]): Finding | null {
  const delays = own.filter(({ code }) => code in slowChecks);
  if (delays[0] === undefined) return null;
  const role = slowChecks[delays[0].code];
  const device = disk.devices.find((one) => one.role === role);
  const evidence = delays.map(({ text }) => sentence(`Ceph reports: ${text.trim()}`));
  const [lasting] = withCodes(own, "DISK_SLOW");
  if (lasting !== undefined) {
    const { problem, remedy } = problemAndRemedy(lasting.text);
    return {
      code: "DISK_SLOW",
      device,
      title: titleOf(disk, device, "is much slower than similar disks"),
      evidence: [sentence(problem), ...evidence],
      action: actionOf(remedy ?? "microceph bench"),
    };
  }
  return {
    code: "DISK_DELAYED",
    device,
    title: titleOf(disk, device, "has been slow"),
    evidence,
    automatic: "This warning ends after a day without another slow operation.",
    action: {
      text: "A single slow operation is harmless. If the warning keeps returning, check the disk's cables, or replace the disk.",
      command: null,
    },
  };
}

/** A long list is repaired in parts: the incident then names the remaining groups. */
export function repairCommand(groups: readonly string[]): string {
  const [only] = groups;
  return groups.length === 1
    ? `ceph pg repair ${only}`
    : `for pg in ${groups.slice(0, 64).join(" ")}; do ceph pg repair $pg; done`;
}

/** The placement groups that the detail of PG_DAMAGED calls inconsistent. */
export function inconsistentGroups(lines: readonly string[] = []): string[] {
  return lines.flatMap((line) => /^pg (\d+\.[0-9a-f]+) is \S*inconsistent/.exec(line)?.[1] ?? []);
}

function isAllDamageLocated({ details, disks }: Situation): boolean {
  const located = disks.flatMap(({ damagedGroups }) => damagedGroups);
  return inconsistentGroups(details.PG_DAMAGED).every((group) => located.includes(group));
}

function signsOf({ devices }: DiskFacts, own: readonly Symptom[]): string[] {
  const crashes = withCodes(own, "RECENT_CRASH").length;
  return [
    ...devices.flatMap(({ signs = [] }) => signs),
    ...withCodes(own, ...deviceChecks).map(({ text }) => sentence(`Ceph reports: ${text.trim()}`)),
    ...(crashes >= suspiciousCrashes ? [`Its OSD has crashed ${crashes} times recently.`] : []),
  ];
}

function suspectOf({ devices }: DiskFacts): OsdDevice | undefined {
  return devices.find(({ signs = [] }) => signs.length > 0) ?? devices.find(({ role }) => role === "data");
}

/** `Disk sdb in n3 has failed (osd.3, WD40EFRX, serial WCC7K1234).` */
function titleOf({ osd, node, path }: DiskFacts, device: OsdDevice | undefined, state: string): string {
  const owner =
    device === undefined || device.role === "data"
      ? `osd.${osd}`
      : `${device.role.toUpperCase()} of osd.${osd}`;
  const identity = [owner, device?.model || [], device?.serial ? `serial ${device.serial}` : []].flat();
  const name = device?.name ?? path;
  return `${name === null ? "A disk" : `Disk ${name}`} in ${node} ${state} (${identity.join(", ")}).`;
}

/** `first` is what to try before the disk is given up. */
function replacement(
  situation: Situation,
  disk: DiskFacts,
  device: OsdDevice | undefined,
  first?: string,
): Action {
  const { osd, node } = disk;
  const data = situation.data();
  const isNeeded =
    situation.stopped.includes(disk) && (isDataUnavailable(situation, data) || data?.state === "unknown");
  if (isNeeded) {
    const text = `Do not erase or discard this disk, because it might hold the only copy of some data. Check its cables, and bring back all other hosts and disks first.`;
    return { text, command: null };
  }
  const say = (text: string): string =>
    first === undefined ? sentence(text) : `${first} If the disk is broken, ${text}`;
  if (device !== undefined && device.role !== "data") {
    return {
      text: say("remove the OSD, and add its data disk again with another WAL or DB device:"),
      command: `microceph disk remove ${osd}`,
    };
  }
  const [spare] = situation.spares
    .filter((one) => one.node === node && one.bytes >= (device?.bytes ?? 0) * sameSize)
    .toSorted((a, b) => a.bytes - b.bytes);
  return spare === undefined
    ? {
        text: say(`install a new disk in ${node}, and run this with its path:`),
        command: `microceph disk replace ${osd} PATH`,
      }
    : {
        text: say(`replace it with the empty disk that ${node} has:`),
        command: `microceph disk replace ${osd} ${shellWord(spare.path)}`,
      };
}
