import type { WithLogLines } from "./log-quote.ts";
import { mayRun, run, say, type Text } from "./text.ts";

/** The faults for which a node stores a notice in the OSD's directory. */
export type OsdNotice =
  /** The OSD kept failing, so its node stopped it. */
  | "failing-stopped"
  /** The OSD keeps failing, but some data is unavailable without it. */
  | "failing-needed"
  /** The OSD is not in Ceph's OSD map. */
  | "unmapped"
  /** The OSD is not in Ceph's OSD map, and another OSD has its number. */
  | "renumbered";

/**
 * Why an OSD does not run or is not healthy. Members publish these values, so they never change. `stopped` means that an
 * operator has stopped the OSD, `part-missing` that its WAL or DB device has disappeared, and `killed` that SIGKILL
 * has ended its last run. `hung` means that one of its disks completes no request, and `hung-needed` that the OSD is
 * left up nevertheless, because the other OSDs cannot serve all of its data.
 */
export type OsdFault =
  OsdNotice | "stopped" | "data-missing" | "part-missing" | "killed" | "hung" | "hung-needed" | "other";

export function isHung(fault: string | null | undefined): boolean {
  return fault === "hung" || fault === "hung-needed";
}

/** What an OSD logs when its device fails or has lost its contents (BlueStore.cc, KernelDevice.cc, RocksDB). */
const deviceFault =
  /bdev.label|(?:read|decode) label|Input\/output error|Unexpected IO error|unexpected aio|Corruption|bad crc/i;
/** After these errors, such a message says nothing about the disk. */
const hostFault = /denied|not permitted|busy|No space|temporarily unavailable|allocate memory/i;
const diskFaults: readonly unknown[] = ["data-missing", "part-missing", "failing-stopped", "failing-needed"];

/** Why an OSD does not run, with the last error in its log. */
export interface OsdTrouble extends WithLogLines {
  readonly fault: OsdFault | null;
  readonly reason: string | null;
}

/** A member of 0.4.0 publishes the line of the log inside the reason. */
const reportedBy = ({ reason, logLines = [] }: OsdTrouble): string => [reason, ...logLines].join("; ");

/** Whether an OSD is down because a disk has failed, hangs or has disappeared. */
export function isDiskFailure(trouble: OsdTrouble): boolean {
  const { fault } = trouble;
  if (isHung(fault) || diskFaults.includes(fault)) return true;
  const reason = reportedBy(trouble);
  // A killed OSD usually lacked memory. It logs nothing, so the error in its log is an old one.
  return fault !== "killed" && deviceFault.test(reason) && !hostFault.test(reason);
}

/** Whether an OSD's last error says that it has aborted, because its own store is full (BlueStore.cc, BlueFS.cc). */
export function isOutOfSpace(trouble: OsdTrouble): boolean {
  return /bluefs _allocate|_do_alloc_write failed|_txc_add_transaction error \(28\)/.test(
    reportedBy(trouble),
  );
}

/** An OSD with a disk that completes no request. */
export interface HungOsd {
  readonly uuid: string;
  readonly role: "data" | "db" | "wal";
  /** The kernel's name of the disk. */
  readonly disk: string;
  /** True if the OSD is left up, because the other OSDs cannot serve all of its data. */
  readonly isNeeded: boolean;
}

/** An OSD that crashes or stalls this often within an hour counts as failing. */
export const osdFailureLimit = 4;

const failing = say`it crashed or stalled ${osdFailureLimit} times within an hour`;
const unmapped = say`it is not in {Ceph's OSD map|the cluster's list of disks}, probably because it was purged with Ceph's own tools`;

/** Null unless the fault is one of the notices. */
export function noticeWording(fault: string | null, osd: number): { problem: Text; advice: Text } | null {
  switch (fault) {
    case "failing-stopped":
      return {
        problem: say`${failing}, so it was stopped`,
        advice: say`to replace its disk, ${mayRun("replaceDisk", { osd })}; to try again, ${mayRun("startDisk", { osd })}`,
      };
    case "failing-needed":
      return {
        problem: say`${failing}, and is restarted anyway because some data is unavailable without it`,
        advice: say`add another disk, then ${run("removeDisk", { osd })}`,
      };
    case "unmapped":
      return { problem: unmapped, advice: say`to erase its disk, ${run("removeDisk", { osd })}` };
    case "renumbered":
      return {
        problem: say`${unmapped}; its {OSD number|number} has been given to another {OSD|disk}`,
        advice: say`to release the old disk, delete data/osd/ceph-${osd} in the state directory of the old disk's {host|node}`,
      };
    default:
      return null;
  }
}

/** The fault of an OSD in a member's facts. Both fields are null if all is well. */
export function publishedFault(osd: {
  readonly reason?: string | undefined;
  readonly fault?: string | undefined;
  readonly separated?: Pick<OsdTrouble, "reason" | "logLines"> | undefined;
}): OsdTrouble {
  if (osd.reason === undefined) return { fault: null, reason: null };
  // Facts that an earlier version stored have no `fault`. A fault that only a later version knows matches no case.
  return { fault: (osd.fault ?? "other") as OsdFault, reason: osd.reason, ...osd.separated };
}
