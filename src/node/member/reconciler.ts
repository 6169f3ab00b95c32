import type { Logger } from "pino";
import { messageOf } from "../../errors/microceph-error.ts";
import type { MemberContext } from "./member-context.ts";

/** Something that is to be so on a member, whatever happens meanwhile. */
export interface Reconciler {
  /** Changes after which it is looked at; it is at the start, too, and every ten seconds. */
  readonly triggers: readonly ("journal" | "document")[];
  /** What the log says while it fails. It is tried again at the next look. */
  readonly failureMessage: string;
  /** How the log says it; default `warn`. */
  readonly level?: "debug";
  /** Brings it about; does nothing where it is so. */
  readonly run: (signal: AbortSignal) => Promise<void>;
}

/** What one part of the daemon sees to on a member. */
export type ReconcilerFactory = (member: MemberContext) => readonly Reconciler[];

/** Runs a task once at a time; asked for meanwhile, once more afterwards. */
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
