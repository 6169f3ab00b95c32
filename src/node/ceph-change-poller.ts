import { z } from "zod";
import type { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { CephRest } from "./ceph-rest.ts";
import { Poller } from "./poller.ts";

export interface CephChangePollerDeps {
  /** The admin socket of this node's monitor; null if this node has no monitor. */
  readonly monSocket: () => string | null;
  readonly ask: typeof askAdminSocket;
  /** The end of the cluster log that this node's monitor writes. */
  readonly readLog: () => Promise<string | undefined>;
  readonly steadyNow: () => number;
  /** Called when Ceph's maps or counters have changed, and when a rest ends. */
  readonly onChange: () => void;
}

/** The poll interval. Each poll costs this node's monitor a fraction of a millisecond. */
const periodMs = 1_000;
const pollsPerLogRead = 5;

/**
 * The cluster-wide performance counters that the leading monitor reports on its admin socket. Counters that grow
 * continuously are omitted, because they would make every poll look like a change.
 */
const clusterSchema = z.object({
  cluster: z.object({
    num_mon: z.int(),
    num_mon_quorum: z.int(),
    num_osd: z.int(),
    num_osd_up: z.int(),
    num_osd_in: z.int(),
    osd_epoch: z.int(),
    num_pool: z.int(),
    num_pg: z.int(),
    num_pg_active_clean: z.int(),
    num_object_degraded: z.int(),
    num_object_unfound: z.int(),
  }),
});
const monitorSchema = z.object({
  state: z.string(),
  election_epoch: z.int(),
  quorum: z.array(z.int()),
  monmap: z.object({ epoch: z.int() }),
});

/**
 * Detects changes in Ceph by polling the admin socket of this node's monitor. Ceph's full status then needs to be read
 * only when the monitor's answer differs from its previous answer. The only way to receive events from Ceph would be a
 * dedicated client process (`ceph -w`), which takes 43 MB of memory.
 */
export class CephChangePoller extends Poller {
  protected readonly everyMs = periodMs;
  readonly rest = new CephRest(() => this.#deps.steadyNow());
  readonly #deps: CephChangePollerDeps;
  #polls = 0;
  #last: string | null = null;
  /** True if the monitor is a peon. Only the leading monitor has the cluster's counters. */
  #isPeon = false;

  constructor(deps: CephChangePollerDeps) {
    super();
    this.#deps = deps;
  }

  protected async poll(signal: AbortSignal): Promise<void> {
    const socket = this.#deps.monSocket();
    if (socket === null) return;
    const [before, resting] = [this.#last, this.rest.manager];
    this.#last = await this.#readFingerprint(socket, signal);
    if (this.#last !== before) this.rest.noteChange();
    // Any error: without the log, Ceph does not count as resting.
    else if (++this.#polls % pollsPerLogRead === 0)
      this.rest.noteLog((await this.#deps.readLog().catch(() => "")) ?? "");
    if (this.#last !== before || (resting !== null && this.rest.manager === null)) this.#deps.onChange();
  }

  async #readFingerprint(socket: string, signal: AbortSignal): Promise<string> {
    const options = { deadlineMs: periodMs, signal };
    try {
      if (!this.#isPeon) {
        const counts = await this.#deps.ask(socket, { prefix: "perf dump", logger: "cluster" }, options);
        const leader = clusterSchema.safeParse(counts);
        if (leader.success) return fingerprintOf(leader.data.cluster);
      }
      const status = monitorSchema.parse(await this.#deps.ask(socket, { prefix: "mon_status" }, options));
      this.#isPeon = status.state === "peon";
      return JSON.stringify(status);
    } catch (error) {
      return `no answer: ${messageOf(error).slice(0, 40)}`;
    }
  }
}

/**
 * Condenses the monitor's counters into a string that can be compared. The counts of objects and placement groups
 * change constantly while data moves, so they are reduced to booleans.
 */
function fingerprintOf(counts: z.infer<typeof clusterSchema>["cluster"]): string {
  const { num_pg, num_pg_active_clean, num_object_degraded, num_object_unfound, ...maps } = counts;
  return JSON.stringify({
    ...maps,
    clean: num_pg === num_pg_active_clean,
    degraded: num_object_degraded > 0,
    unfound: num_object_unfound > 0,
  });
}
