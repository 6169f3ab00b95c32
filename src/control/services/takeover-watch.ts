import type { CallOptions, CephCommands, MdsStat } from "#ceph/command/commands.ts";
import { managers } from "./fail-over.ts";
import { evictAbandonedSessions, reconnectGraceMs, reconnectMs } from "./manager-mounts.ts";

/**
 * Shortens the failover of a metadata server. The new server waits up to 45 s for all CephFS sessions to reconnect. After
 * a grace period, this class evicts the sessions of managers and helpers that have not reconnected.
 */
export class TakeoverWatch {
  readonly #now: () => number;
  readonly #graceMs: number;
  /** When the watch ends, and when the successor began to wait for its clients. */
  #takeover: { readonly until: number; waitingSince?: number } | undefined;

  constructor(now: () => number, graceMs = reconnectGraceMs) {
    this.#now = now;
    this.#graceMs = graceMs;
  }

  get isActive(): boolean {
    return this.#takeover !== undefined && this.#now() < this.#takeover.until;
  }

  begin(): void {
    this.#takeover = { until: this.#now() + reconnectMs };
  }

  end(): void {
    this.#takeover = undefined;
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
    if (this.#now() - this.#takeover.waitingSince < this.#graceMs) return;
    await evictAbandonedSessions(ceph, waiting, (await managers(ceph, call)).active ?? "", call);
    this.end();
  }
}
