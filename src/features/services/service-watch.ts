import type { ProbeFailure } from "../../control/services/daemon-kind.ts";

/** A process that has answered before is reported once its probes have failed for this long: at the second failure. */
const reportAfterMs = 5_000;
/** The clients of a service notice if it does not come back from a restart, so it is reported at the third failure. */
const returnGraceMs = 15_000;
/** A daemon that has not answered yet may still be starting. */
const startGraceMs = 120_000;
/** How long a reported daemon gets to recover by itself before it is restarted. */
const restartAfterMs = 60_000;
const restartIntervalMs = 900_000;

export interface Observation {
  /** The process that was probed; null if none runs, or if its pid says nothing about how long it needs to start. */
  readonly pid: number | null;
  /** Null if the service answered. */
  readonly failure: ProbeFailure | null;
  /** Whether a restart is harmless and could help at this moment. */
  readonly mayRestart: boolean;
}

/** Decides from the probes of one local service when to report it, and when to restart it. */
export class ServiceWatch {
  #answeringPid: number | null = null;
  #failingSince: number | null = null;
  #restartableSince: number | null = null;
  #restartedAt = Number.NEGATIVE_INFINITY;
  #problem: string | null = null;

  /** Why the service is reported as not answering; null while it is not. */
  get problem(): string | null {
    return this.#problem;
  }

  /** @param now milliseconds of a monotonic clock. @returns whether the daemon should be restarted now */
  observe({ pid, failure, mayRestart }: Observation, now: number): boolean {
    if (failure === null) {
      this.#answeringPid = pid;
      this.#failingSince = null;
      this.#restartableSince = null;
      this.#problem = null;
      return false;
    }
    this.#failingSince ??= now;
    const failingMs = now - this.#failingSince;
    const isNewProcess = pid === null || pid !== this.#answeringPid;
    const startMs = this.#answeringPid === null ? startGraceMs : returnGraceMs;
    const graceMs = isNewProcess && !failure.conclusive ? startMs : reportAfterMs;
    if (this.#problem === null && failingMs < graceMs) return false;
    this.#problem = failure.problem;
    if (isNewProcess && failingMs < startGraceMs) return false;
    // The wait starts again after an outage of Ceph, because the daemon needs time to recover from that.
    this.#restartableSince = mayRestart && !failure.external ? (this.#restartableSince ?? now) : null;
    if (this.#restartableSince === null || now - this.#restartableSince < restartAfterMs) return false;
    if (now - this.#restartedAt < restartIntervalMs) return false;
    this.#restartedAt = now;
    return true;
  }
}
