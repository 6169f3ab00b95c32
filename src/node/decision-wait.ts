import { MicrocephError } from "../errors/microceph-error.ts";
import type { JobTools } from "./jobs.ts";
import type { NodeContext } from "./node-context.ts";

/** Milliseconds without a majority after which a job ends: by then the one that is left of two voters has gone on. */
export const quorumWaitTimeoutMs = 120_000;
const nobody = "a majority of the voters is not reachable, so the cluster cannot make changes";
const help = "if the unreachable voters are permanently lost, run: microceph cluster recover --dry-run";

/**
 * For a job that waits for what is decided on a request in the document: it says so when nothing can be decided, and does
 * not wait for that without end. The request stays.
 */
export class DecisionWait {
  readonly #daemon: Pick<NodeContext, "cluster" | "events">;
  readonly #tools: Pick<JobTools, "signal" | "report">;
  readonly #what: string;
  #since: number | null = null;
  #progress = 0;

  /** @param what names what goes on by itself later, as the subject of a sentence */
  constructor(
    daemon: Pick<NodeContext, "cluster" | "events">,
    tools: Pick<JobTools, "signal" | "report">,
    what: string,
  ) {
    this.#daemon = daemon;
    this.#tools = tools;
    this.#what = what;
  }

  /** As that of the job, while decisions can be made. */
  readonly report = (progress: number, step: string): void => {
    this.#progress = progress;
    if (!this.#isLost) this.#tools.report(progress, step);
  };

  /** Until something happens that is worth a look. Throws NO_QUORUM. */
  async next(): Promise<void> {
    const now = this.#daemon.cluster?.deps.steadyNow() ?? 0;
    this.#since = this.#isLost ? (this.#since ?? now) : null;
    if (this.#since !== null && now - this.#since >= quorumWaitTimeoutMs) {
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
