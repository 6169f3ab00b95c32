import type { Logger } from "pino";
import { messageOf } from "../../errors/microceph-error.ts";
import type { MemberContext } from "./member-context.ts";

/** Keeps one part of a member in its desired state. */
export interface Reconciler {
  /** The changes that trigger a run. The reconciler also runs at the start and every ten seconds. */
  readonly triggers: readonly ("journal" | "document")[];
  /** The message that is logged when a run fails. The next run tries again. */
  readonly failureMessage: string;
  /** The log level of that message; default `warn`. */
  readonly level?: "debug";
  /** Establishes the desired state. It does nothing if that state already holds. */
  readonly run: (signal: AbortSignal) => Promise<void>;
}

/** Creates the reconcilers of one feature or component for a member. */
export type ReconcilerFactory = (member: MemberContext) => readonly Reconciler[];

/** Runs a reconciler, never concurrently with itself. A trigger during a run causes one more run afterwards. */
export class ReconcilerRunner {
  readonly reconciler: Reconciler;
  readonly #log: Logger;
  #running = false;
  #again = false;

  constructor(reconciler: Reconciler, log: Logger) {
    this.reconciler = reconciler;
    this.#log = log;
  }

  trigger(signal: AbortSignal): void {
    if (this.#running) {
      this.#again = true;
      return;
    }
    this.#running = true;
    this.reconciler
      .run(signal)
      .catch((error: unknown) => {
        const { level = "warn", failureMessage } = this.reconciler;
        if (!signal.aborted) this.#log[level]({ error: messageOf(error) }, failureMessage);
      })
      .finally(() => {
        this.#running = false;
        const again = this.#again && !signal.aborted;
        this.#again = false;
        if (again) this.trigger(signal);
      });
  }
}
