import { MicrocephError } from "#errors/microceph-error.ts";
import type { JobTools } from "./jobs.ts";
import type { NodeContext } from "./node-context.ts";

/**
 * A job fails after this long without a quorum. The time is long enough for a cluster that has lost one of two voters
 * to recover automatically (see `member/recovery/survivor.ts`).
 */
export const quorumWaitTimeoutMs = 120_000;
const nobody = "a majority of the voters is not reachable, so the cluster cannot make changes";
// No button: the recovery must work while the cluster cannot serve the page.
const help = "if the unreachable voters are permanently lost, run: microceph cluster recover --dry-run";

/**
 * Lets a job wait until the leader has decided on a request that is stored in the document. While there is no quorum,
 * the job's progress text says so.
 */
export class DecisionWait {
  readonly #daemon: Pick<NodeContext, "cluster" | "events">;
  readonly #tools: Pick<JobTools, "signal" | "report">;
  readonly #what: string | undefined;
  #since: number | null = null;
  #progress = 0;

  /**
   * @param what makes the job fail after `quorumWaitTimeoutMs`, with "<what> continues when a majority is back". Omit it
   * for a destructive request: a leader beyond this member's reach may execute that, so the job must not end.
   */
  constructor(
    daemon: Pick<NodeContext, "cluster" | "events">,
    tools: Pick<JobTools, "signal" | "report">,
    what?: string,
  ) {
    this.#daemon = daemon;
    this.#tools = tools;
    this.#what = what;
  }

  /** Passes progress on to the job's `report`, except while there is no quorum. */
  readonly report = (progress: number, step: string): void => {
    this.#progress = progress;
    if (!this.#isLost) this.#tools.report(progress, step);
  };

  /**
   * Waits for the next event, or for one second at most. Throws NO_QUORUM once the quorum has been lost for too
   * long.
   */
  async next(): Promise<void> {
    const now = this.#daemon.cluster?.deps.steadyNow() ?? 0;
    this.#since = this.#isLost ? (this.#since ?? now) : null;
    if (this.#what !== undefined && this.#since !== null && now - this.#since >= quorumWaitTimeoutMs) {
      throw new MicrocephError(
        "NO_QUORUM",
        `${nobody}; ${this.#what} continues when a majority is back (${help})`,
      );
    }
    if (this.#since !== null) this.#tools.report(this.#progress, `${nobody}; ${help}`);
    await this.#daemon.events.next(this.#tools.signal, 1_000);
  }

  get #isLost(): boolean {
    const { cluster } = this.#daemon;
    return cluster !== null && !cluster.quorum.report().ok;
  }
}
