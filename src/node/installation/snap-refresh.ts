import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import type { runProgram } from "#process/run-program.ts";
import { Poller } from "../poller.ts";

/** snapd checks for refreshes about four times a day, and sends the snap no event, so this is polled. */
const everyMs = 60 * 60_000;
const deadlineMs = 30_000;

/**
 * The version that snapd is ready to install, from the output of `snapctl refresh --pending`; null if there is
 * none.
 */
export function pendingVersion(text: string): string | null {
  const value = (key: string): string | undefined =>
    new RegExp(`^${key}: *["']?([^"'\\s]{1,64})["']?$`, "m").exec(text)?.[1];
  const pending = value("pending");
  if (pending !== "ready" && pending !== "inhibited") return null;
  return value("version") ?? "a newer version";
}

/**
 * Polls whether snapd is about to refresh this daemon's snap. A snap cannot detect that an operator has put refreshes
 * on hold (`snap refresh --hold`). A refresh that is on hold is therefore reported as pending until the operator acts.
 */
export class SnapRefresh extends Poller {
  protected readonly everyMs = everyMs;
  readonly #run: typeof runProgram;
  readonly #log: Logger;
  readonly #onChange: () => void;
  #pending: string | null = null;

  constructor(deps: {
    readonly run: typeof runProgram;
    readonly log: Logger;
    readonly onChange: () => void;
  }) {
    super();
    this.#run = deps.run;
    this.#log = deps.log;
    this.#onChange = deps.onChange;
  }

  get pending(): string | null {
    return this.#pending;
  }

  override start(): void {
    super.start();
    void this.pollNow();
  }

  protected async poll(signal: AbortSignal): Promise<void> {
    const before = this.#pending;
    try {
      const { stdout } = await this.#run("snapctl", ["refresh", "--pending"], { deadlineMs, signal });
      this.#pending = pendingVersion(stdout);
    } catch (error) {
      this.#log.debug(
        { error: messageOf(error) },
        "could not ask snapd whether an update of this snap is pending",
      );
      return;
    }
    if (this.#pending !== before) this.#onChange();
  }
}
