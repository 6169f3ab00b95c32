import { osdFailureLimit } from "../../health/osd-faults.ts";

/** What the host of an OSD observes at one check. */
export interface OsdSample {
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** Changes when the OSD is started or restarted on purpose. */
  readonly supervisorPid: number | null;
  readonly restarts: number;
  /** 128 + the signal number if a signal ended the last run. */
  readonly lastExit: number | null;
  /** The epoch of the OSD map in which the OSD last came up. */
  readonly upFrom: number;
  /** When the OSD last logged that one of its worker threads was stuck. */
  readonly stalledAt: number | null;
}

export interface OsdHistory {
  readonly last: OsdSample;
  /** When the OSD was first seen with its present `upFrom`. */
  readonly upSince: number;
  readonly hasCrashedSinceUp: boolean;
  /** The times at which the OSD came up again after a crash or a stall, within the last hour. */
  readonly failures: readonly number[];
}

/**
 * The number of failures within `failureWindowMs` after which an OSD is stopped. For comparison, Ceph's own systemd
 * unit gives up after three starts in 30 minutes.
 */
export const failureLimit: number = osdFailureLimit;
const failureWindowMs = 3_600_000;

/** SIGILL, SIGABRT, SIGBUS, SIGFPE and SIGSEGV. An OSD aborts on an I/O error and when a thread is stuck for long. */
const crashExits: readonly (number | null)[] = [132, 134, 135, 136, 139];

/**
 * Adds a sample to the history of an OSD. A crash or stall counts as a failure only when the OSD comes up again. Such
 * returns are the problem, because each one resets the timer after which Ceph marks the OSD out. An OSD that stays down
 * is marked out anyway. Outages without a sign of a crash or a stall do not count, because the network, the OOM killer
 * or an operator caused them.
 */
export function recordSample(history: OsdHistory | undefined, sample: OsdSample): OsdHistory {
  if (history === undefined || history.last.supervisorPid !== sample.supervisorPid) {
    return { last: sample, upSince: sample.at, hasCrashedSinceUp: false, failures: [] };
  }
  const { last, upSince } = history;
  const failures = history.failures.filter((at) => Math.abs(sample.at - at) < failureWindowMs);
  const hasCrashed =
    history.hasCrashedSinceUp || (sample.restarts > last.restarts && crashExits.includes(sample.lastExit));
  if (sample.upFrom === last.upFrom)
    return { last: sample, upSince, hasCrashedSinceUp: hasCrashed, failures };
  const hasStalled = sample.stalledAt !== null && sample.stalledAt > upSince;
  return {
    last: sample,
    upSince: sample.at,
    hasCrashedSinceUp: false,
    failures: hasCrashed || hasStalled ? [...failures, sample.at] : failures,
  };
}

/** Whether some data is unavailable, or of unknown state, for another reason than peering. */
export function isDataUnavailable(pgs: {
  readonly states: Readonly<Record<string, number>>;
  readonly unfound: number;
}): boolean {
  const unavailable = /(^|\+)(down|incomplete|peered|stale|unknown)(\+|$)/;
  return pgs.unfound > 0 || Object.keys(pgs.states).some((state) => unavailable.test(state));
}
