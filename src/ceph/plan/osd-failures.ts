import { osdFailureLimit } from "#health/osd-faults.ts";

/** What the host of an OSD observes at one check. */
export interface OsdSample {
  /** Milliseconds since the epoch. */
  readonly at: number;
  /**
   * The PID of the OSD's supervisor. It changes only when the OSD is started or restarted on purpose, and not when the
   * OSD crashes.
   */
  readonly supervisorPid: number | null;
  readonly restarts: number;
  /** The exit status of the OSD's last run. It is 128 plus the signal number if a signal ended that run. */
  readonly lastExit: number | null;
  /** The epoch of the OSD map in which the OSD last came up. */
  readonly upFrom: number;
  /** When the OSD last logged that one of its worker threads was stuck, or was taken down for a hung disk. */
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

/**
 * The exit statuses that count as a crash: those of SIGILL, SIGABRT, SIGBUS, SIGFPE and SIGSEGV. An OSD aborts itself
 * after an I/O error, and when one of its threads is stuck for a long time.
 */
const crashExits: readonly (number | null)[] = [132, 134, 135, 136, 139];

/**
 * Adds a sample to the failure history of an OSD. A crash or a stall counts as a failure only when the OSD comes up
 * again. An OSD that keeps coming back is harmful, because each return resets the timer after which Ceph would mark the
 * OSD out. An OSD that stays down needs no counting, because Ceph marks it out. An outage without a sign of a crash or
 * a stall does not count, because the network, the OOM killer or an operator caused that outage.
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
