import type { PresenceState } from "#mesh/presence/presence.ts";
import type { SystemDiskFault } from "./fault-report.ts";

/** An online voter is asked this often until it reports a fault. */
const voterIntervalMs = 10_000;
/** A report counts only after this long, because a guard also reports brief stalls of a busy disk. */
const lastingMs = 20_000;

export interface AskedMember {
  readonly id: string;
  /** Null if the member has no address in the public network. It is called only if the member is asked. */
  readonly address: () => string | null;
  readonly presence: PresenceState;
  readonly isVoter: boolean;
}

/** What the guards of the members report about their system disks. Both maps are by the member's ID. */
export class ReportedFaults {
  /** The silent members whose hosts run, but report a fault. */
  silent: ReadonlyMap<string, SystemDiskFault> = new Map();
  /** The voters that stay online despite a lasting fault, because too few other voters are fit. */
  voters: ReadonlyMap<string, SystemDiskFault> = new Map();
  readonly #read: (address: string) => Promise<SystemDiskFault | null>;
  /** When each voter that has not stepped aside began to report its fault. */
  #since: ReadonlyMap<string, number> = new Map();
  #votersAskedAt = -Infinity;

  constructor(read: (address: string) => Promise<SystemDiskFault | null>) {
    this.#read = read;
  }

  /** @param now milliseconds of a monotonic clock */
  async update(members: readonly AskedMember[], now: number): Promise<void> {
    const areVotersDue = now - this.#votersAskedAt >= voterIntervalMs;
    if (areVotersDue) this.#votersAskedAt = now;
    const silent = new Map<string, SystemDiskFault>();
    const voters = new Map<string, SystemDiskFault>();
    const since = new Map<string, number>();
    await Promise.all(
      members.map(async ({ id, address, presence, isVoter }) => {
        const isAsked = presence !== "alive" || (isVoter && (areVotersDue || this.#since.has(id)));
        const host = isAsked ? address() : null;
        const fault = host === null ? null : await this.#read(host);
        if (fault === null) return;
        if (presence !== "alive") silent.set(id, fault);
        if (!isVoter || (presence !== "alive" && presence !== "suspect")) return;
        const began = this.#since.get(id) ?? now;
        since.set(id, began);
        if (now - began >= lastingMs) voters.set(id, fault);
      }),
    );
    this.silent = silent;
    this.voters = voters;
    this.#since = since;
  }
}
