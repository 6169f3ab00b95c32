// Older versions describe some facts only in a sentence: in what they publish, in their replies, and in an OSD's notice
// file. They draw conclusions from our sentences too, so the sentences here are a wire format and must not be reworded.
// This is the only file that may match a sentence of ours.
import { type OsdFault, type OsdNotice, osdFailureLimit } from "./osd-faults.ts";

export const stoppedReason = "stopped by an operator";
export const missingReason = (device: string): string => `${device} is missing`;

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

interface PublishedOsd {
  readonly path: string;
  readonly reason?: string | undefined;
  readonly fault?: string | undefined;
}

/** The fault of an OSD that a member of any version has published. Both fields are null if all is well. */
export function publishedFault({ path, reason, fault }: PublishedOsd): {
  fault: OsdFault | null;
  reason: string | null;
} {
  if (reason === undefined) return { fault: null, reason: null };
  // A fault that only a later version knows matches no case, and so counts as `other`.
  if (fault !== undefined) return { fault: fault as OsdFault, reason };
  if (reason === stoppedReason) return { fault: "stopped", reason };
  const missing = /(\S+) is missing/.exec(reason)?.[1];
  const ofDevice = missing === path ? "data-missing" : "part-missing";
  const ofProcess = /^killed by signal 9\b/.test(reason) ? "killed" : "other";
  return {
    fault: noticeOfReason(reason) ?? (missing === undefined ? ofProcess : ofDevice),
    reason: reason.replace(/; starts again in [\d.]+ s/, ""),
  };
}

/** Whether a disk in a member's inventory is the data disk of an OSD. The inventory has only the reasons to show that. */
export function isOsdDisk(reasons: readonly string[]): boolean {
  return reasons.some((reason) => /^is osd\.\d+ already$/.test(reason));
}

interface CodedMessage {
  readonly code: string;
  readonly message: string;
}

/** The code and the message of a failed disk in the report of `disk add`. Undefined if its error has no code. */
export function diskFailureCause(line: {
  readonly error: string;
  readonly cause?: CodedMessage | undefined;
}): CodedMessage | undefined {
  if (line.cause !== undefined) return line.cause;
  const [, message = "", code] = /^(.*) \[([A-Z_]+)\]$/s.exec(line.error) ?? [];
  return code === undefined ? undefined : { code, message };
}

/** Whether a restore has skipped a source because the source would have overwritten something. */
export function wasSkippedAsExisting(skipped: {
  readonly reason: string;
  readonly exists?: boolean | undefined;
}): boolean {
  return skipped.exists ?? / already (?:exists|has files)$/.test(skipped.reason);
}

interface ReportedError {
  readonly message: string;
  readonly data: Readonly<Record<string, unknown>>;
}

/** Whether a NOT_FOUND means that the daemon does not have the route. */
export function isUnknownRoute({ message, data }: ReportedError): boolean {
  return data.cause === "route" || message.startsWith("no such path");
}

/** Whether a BACKUP_REFUSED means that the passphrase does not open the file. */
export function isWrongPassphrase({ message, data }: ReportedError): boolean {
  return data.cause === "passphrase" || message.startsWith("the passphrase is wrong");
}

/** The node and the direction of maintenance in the page's history. Members of all versions share only this text. */
export function recordedMaintenance(subject: string): { readonly node: string; readonly isEnd: boolean } {
  return { node: subject.replace(/ (?:non-)?maintenance$/, ""), isEnd: subject.endsWith(" non-maintenance") };
}
