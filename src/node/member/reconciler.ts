import type { Logger } from "pino";
import { messageOf } from "../../errors/microceph-error.ts";
import type { MemberContext } from "./member-context.ts";

/** Something that is to be so on a member, whatever happens meanwhile. */
export interface UpkeepTask {
  /** Changes after which it is looked at; it is at the start, too, and every ten seconds. */
  readonly follows: readonly ("journal" | "document")[];
  /** What the log says while it fails. It is tried again at the next look. */
  readonly trouble: string;
  /** How the log says it; default `warn`. */
  readonly level?: "debug";
  /** Brings it about; does nothing where it is so. */
  readonly run: (signal: AbortSignal) => Promise<void>;
}

/** What one part of the daemon sees to on a member. */
export type Upkeep = (member: MemberContext) => readonly UpkeepTask[];

/** Runs a task once at a time; asked for meanwhile, once more afterwards. */
export class TaskRunner {
  readonly task: UpkeepTask;
  readonly #log: Logger;
  #running = false;
  #again = false;

  constructor(task: UpkeepTask, log: Logger) {
    this.task = task;
    this.#log = log;
  }

  look(signal: AbortSignal): void {
    if (this.#running) {
      this.#again = true;
      return;
    }
    this.#running = true;
    this.task
      .run(signal)
      .catch((error: unknown) => {
        const { level = "warn", trouble } = this.task;
        if (!signal.aborted) this.#log[level]({ error: messageOf(error) }, trouble);
      })
      .finally(() => {
        this.#running = false;
        const again = this.#again && !signal.aborted;
        this.#again = false;
        if (again) this.look(signal);
      });
  }
}
