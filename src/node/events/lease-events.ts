import type { PeerId } from "#ids/ids.ts";
import type { QuorumReport } from "../member/voting/quorum-view.ts";
import type { NewEvent } from "./event-log.ts";

/** The state of the leader's lease as of the last events that this node has emitted about it. */
export interface ReportedLease {
  /** Epoch of the last `lease.taken`. */
  readonly epoch: number;
  /** The leader of the last `lease.taken`; null after `lease.lost`. */
  readonly holder: PeerId | null;
  /** Whether there was a quorum; null before the first report. */
  readonly quorum: boolean | null;
}

/**
 * Compares a new quorum report with the state that was last emitted, and returns the events for any change of the
 * quorum or the leader. A member that is not a voter gets its quorum reports from varying voters, some of which may
 * lag. A report with an older lease epoch than the last one therefore does not count as a change of leader.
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
    // `lease.taken` has already been emitted for this lease epoch, possibly before this daemon restarted.
    holder = report.holder;
  }
  return { events, reported: { epoch, holder, quorum: report.ok } };
}
