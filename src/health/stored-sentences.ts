// Some facts exist only as a sentence: in an OSD's notice file, in a member's published inventory, in the journal, in a
// backup target's state, and in the page's history. These sentences are a stored format, which 0.4.0 matches too, so
// they must not be reworded.
import { type OsdNotice, osdFailureLimit } from "./osd-faults.ts";

const failing = `it crashed or stalled ${osdFailureLimit} times within an hour`;
const unmapped = "it is not in Ceph's OSD map, probably because of `ceph osd purge`";
const beginnings: Readonly<Record<OsdNotice, string>> = {
  "failing-stopped": `${failing}, so it was stopped`,
  "failing-needed": `${failing}, and is restarted anyway because some data is unavailable without it`,
  renumbered: `${unmapped}; its OSD number has been given to another OSD`,
  unmapped,
};

/** `directory` is the OSD's data directory. */
export function noticeReason(notice: OsdNotice, osd: number, directory: string): string {
  const advice: Readonly<Record<OsdNotice, string>> = {
    "failing-stopped": `replace its disk (microceph disk replace ${osd} PATH) or try again (microceph disk start ${osd})`,
    "failing-needed": `add another disk, then run: microceph disk remove ${osd}`,
    renumbered: `to release the old disk, delete ${directory}`,
    unmapped: `to erase its disk, run: microceph disk remove ${osd}`,
  };
  return `${beginnings[notice]}; ${advice[notice]}`;
}

export function noticeOfReason(reason: string | null): OsdNotice | undefined {
  return (Object.keys(beginnings) as OsdNotice[]).find((notice) => reason?.startsWith(beginnings[notice]));
}

/** Whether a disk in a member's inventory is the data disk of an OSD. The inventory has only the reasons to show that. */
export function isOsdDisk(reasons: readonly string[]): boolean {
  return reasons.some((reason) => /^is osd\.\d+ already$/.test(reason));
}

/** Whether a disk in a member's inventory holds any part of an OSD. */
export function isUsedByOsd(reasons: readonly string[]): boolean {
  return reasons.some((reason) => /osd\.\d+ already/.test(reason));
}

/** The journal's reason for the removal of a dead member. */
export const declaredDeadReason = "the node was declared dead";

/** The journal's reason for a deployment that is withdrawn in favour of a later one. */
export const outdatedReason =
  "this change was skipped, because the service's configuration changed after the change was planned";

/** Whether the stored error of a backup says that the backup disk itself has failed. `restic-errors.ts` words it. */
export function isBackupDiskFault(error: string): boolean {
  return /^(?:cannot use \/.*(?:input\/output error|read-only file)|\/\S* did not answer in time)/s.test(
    error,
  );
}

/** The node and the direction of maintenance in the page's history. The history stores only this text. */
export function recordedMaintenance(subject: string): { readonly node: string; readonly isEnd: boolean } {
  return { node: subject.replace(/ (?:non-)?maintenance$/, ""), isEnd: subject.endsWith(" non-maintenance") };
}
