import type { ProbeFailure } from "#control/services/daemon-kind.ts";
import { StableCause } from "#process/stable-cause.ts";

/** A process that has answered before is reported once its probes have failed for this long: at the second failure. */
const reportAfterMs = 8_000;
/** The time that a new process gets to answer. It is short, because an alert must follow within a minute. */
const newProcessGraceMs = 14_000;
/** The longest time that a daemon may need to start. */
const startGraceMs = 120_000;
/** How long a reported daemon gets to recover by itself before it is restarted. */
const restartAfterMs = 60_000;
const restartIntervalMs = 900_000;
/** The probes of a daemon in a crash loop fail in several ways in turn. This many probes span more than one turn. */
const probesPerTurn = 12;

export interface Observation {
  /** The process that was probed; null if none runs, or if its pid says nothing about how long it needs to start. */
  readonly pid: number | null;
  /** Null if the service answered. */
  readonly failure: ProbeFailure | null;
  /** Whether a restart is harmless and could help at this moment. */
  readonly mayRestart: boolean;
  /** Whether a slow first start is expected at this moment, as it is while the daemon waits for storage. */
  readonly mayStartSlowly: boolean;
}

/** Decides from the probes of one local service when to report it, and when to restart it. */
export class ServiceWatch {
  #answeringPid: number | null = null;
  #failingSince: number | null = null;
  /** Since when the service has failed although no slow start was expected. */
  #overdueSince: number | null = null;
  #restartableSince: number | null = null;
  #restartedAt = Number.NEGATIVE_INFINITY;
  #problem: string | null = null;
  readonly #cause = new StableCause<string>(probesPerTurn);

  /** Why the service is reported as not answering; null while it is not. */
  get problem(): string | null {
    return this.#problem;
  }

  /**
   * @param now when the probe ended, in milliseconds of a monotonic clock
   * @param probedAt when the probe began
   * @returns whether the daemon should be restarted now
   */
  observe({ pid, failure, mayRestart, mayStartSlowly }: Observation, now: number, probedAt = now): boolean {
    if (failure === null) {
      this.#answeringPid = pid;
      this.#failingSince = null;
      this.#overdueSince = null;
      this.#restartableSince = null;
      this.#problem = null;
      this.#cause.clear();
      return false;
    }
    this.#failingSince ??= probedAt;
    const isExcused = mayStartSlowly && this.#answeringPid === null;
    this.#overdueSince = isExcused ? null : (this.#overdueSince ?? probedAt);
    const failingMs = now - this.#failingSince;
    const isNewProcess = pid === null || pid !== this.#answeringPid;
    const isDue =
      isNewProcess && !failure.conclusive
        ? failingMs >= startGraceMs || now - (this.#overdueSince ?? now) >= newProcessGraceMs
        : failingMs >= reportAfterMs;
    if (this.#problem === null && !isDue) return false;
    this.#problem = this.#cause.note(failure.problem, failure.problem);
    if (isNewProcess && failingMs < startGraceMs) return false;
    // The wait starts again after an outage of Ceph, because the daemon needs time to recover from that.
    this.#restartableSince = mayRestart && !failure.external ? (this.#restartableSince ?? now) : null;
    if (this.#restartableSince === null || now - this.#restartableSince < restartAfterMs) return false;
    if (now - this.#restartedAt < restartIntervalMs) return false;
    this.#restartedAt = now;
    return true;
  }
}
