import type { PeerId } from "../../ids/ids.ts";
import type { QuorumReport } from "../member/quorum-view.ts";
import type { NewEvent } from "./event-log.ts";

/** The state of the lease that earlier events have already reported. */
export interface ReportedLease {
  /** Epoch of the last `lease.taken`. */
  readonly epoch: number;
  /** The leader of the last `lease.taken`; null after `lease.lost`. */
  readonly holder: PeerId | null;
  /** Whether there was a quorum; null before the first report. */
  readonly quorum: boolean | null;
}

/**
 * The events for what is new in a quorum report. A member that is not a voter gets its reports from different
 * voters, some of which may lag, so an epoch below the last reported epoch is ignored.
 */
export function leaseEvents(
  reported: ReportedLease,
  report: QuorumReport,
): { readonly events: readonly NewEvent[]; readonly reported: ReportedLease } {
  const events: NewEvent[] = [];
  let { epoch, holder } = reported;
  if (reported.quorum !== null && reported.quorum !== report.ok) {
    events.push({ type: report.ok ? "quorum.restored" : "quorum.lost", data: {} });
  }
  const newer = report.ok && report.epoch !== null && report.epoch > epoch;
  if (holder !== null && (newer || (report.ok && report.holder === null))) {
    events.push({ type: "lease.lost", node: holder, data: { holder, epoch } });
    holder = null;
  }
  if (newer && report.holder !== null && report.epoch !== null) {
    epoch = report.epoch;
    holder = report.holder;
    events.push({ type: "lease.taken", node: holder, data: { holder, epoch } });
  } else if (report.epoch === epoch && report.ok) {
    // This epoch has already been reported, possibly before this daemon restarted.
    holder = report.holder;
  }
  return { events, reported: { epoch, holder, quorum: report.ok } };
}
