import type { CallOptions, CephCommands, MdsStat } from "../../ceph/command/commands.ts";
import { managers } from "./fail-over.ts";
import { evictAbandonedSessions, reconnectGraceMs, reconnectMs } from "./manager-mounts.ts";

/**
 * Watches a standby take over from a metadata server that a planner has failed over. If the successor keeps waiting for
 * clients, the sessions that the cluster's own programs have abandoned are evicted. It would wait 45 s for them.
 */
export class TakeoverWatch {
  readonly #now: () => number;
  /** When the watch ends, and when the successor began to wait for its clients. */
  #takeover: { readonly until: number; waitingSince?: number } | undefined;

  constructor(now: () => number) {
    this.#now = now;
  }

  get isActive(): boolean {
    return this.#takeover !== undefined && this.#now() < this.#takeover.until;
  }

  begin(): void {
    this.#takeover = { until: this.#now() + reconnectMs };
  }

  /** Call this about once a second until the takeover has ended. */
  async check(
    { waiting, takingOver }: Pick<MdsStat, "waiting" | "takingOver">,
    ceph: Pick<CephCommands, "run">,
    call: CallOptions,
  ): Promise<void> {
    if (this.#takeover === undefined || !this.isActive) return;
    // A replay of the journal takes minutes on hard disks, and the server waits for its clients only afterwards.
    if (waiting.length === 0 && takingOver.length > 0) this.begin();
    if (waiting.length === 0) return;
    this.#takeover.waitingSince ??= this.#now();
    if (this.#now() - this.#takeover.waitingSince < reconnectGraceMs) return;
    await evictAbandonedSessions(ceph, waiting, (await managers(ceph, call)).active ?? "", call);
    this.#takeover = undefined;
  }
}
