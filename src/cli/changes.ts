import type { Job } from "#api/contract/jobs.ts";
import type { Outcome } from "#api/contract/outcome.ts";
import {
  type ChangeName,
  type ChangeRequest,
  type ChangeResult,
  hasStartedJob,
  ruleOfRoute,
  shortfallOf,
} from "#features/outcomes.ts";

/** Applies the rules of `features/outcomes.ts` to the requests of one command. The command's last change counts. */
export class Changes {
  /** By the ID of the job that the request has started. */
  readonly #started = new Map<string, { readonly name: ChangeName; readonly request: object }>();
  #shortfall: Outcome | undefined;

  /** The outcome of the last change, unless it is a plain success or has been reported. */
  get shortfall(): Outcome | undefined {
    return this.#shortfall;
  }

  /** Returns the shortfall, which the caller must report. */
  take(): Outcome | undefined {
    const shortfall = this.#shortfall;
    this.#shortfall = undefined;
    return shortfall;
  }

  replied(route: string, request: object, reply: unknown): void {
    const name = ruleOfRoute(route);
    if (name === undefined) return;
    if (hasStartedJob(name, reply)) this.#started.set(reply.id, { name, request });
    else this.record(name, request, reply);
  }

  succeeded({ id, result }: Job): void {
    const started = this.#started.get(id);
    if (started !== undefined) this.record(started.name, started.request, result);
  }

  /** A command calls this only for a result that it has combined from several replies. */
  record(name: ChangeName, request: object, result: unknown): void {
    this.#shortfall = result
      ? shortfallOf(name, result as ChangeResult<ChangeName>, request as ChangeRequest<ChangeName>)
      : undefined;
  }
}
