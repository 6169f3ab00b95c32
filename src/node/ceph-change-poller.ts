import { z } from "zod";
import type { askAdminSocket } from "../ceph/command/admin-socket.ts";
import { messageOf } from "../errors/microceph-error.ts";
import { Poller } from "./poller.ts";

export interface CephChangePollerDeps {
  /** Socket of this node's monitor; null while it has none. */
  readonly monSocket: () => string | null;
  readonly ask: typeof askAdminSocket;
  /** Something that Ceph's maps tell has changed. */
  readonly onChange: () => void;
}

/** Milliseconds between two looks; each takes this node's monitor a fraction of a millisecond. */
const periodMs = 1_000;

/** What the leader of the monitors counts; numbers that grow by themselves are left out. */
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
 * Ceph offers no event that costs less than a client of its own (`ceph -w`: 43 MB), so this is the one thing
 * that is polled: the admin socket of this node's monitor, which leads to a real look only when it differs.
 */
export class CephChangePoller extends Poller {
  protected readonly everyMs = periodMs;
  readonly #deps: CephChangePollerDeps;
  #last: string | null = null;
  /** The monitor follows another one, and counts nothing. */
  #isPeon = false;

  constructor(deps: CephChangePollerDeps) {
    super();
    this.#deps = deps;
  }

  protected async poll(signal: AbortSignal): Promise<void> {
    const socket = this.#deps.monSocket();
    if (socket === null) return;
    const before = this.#last;
    this.#last = await this.#readFingerprint(socket, signal);
    if (this.#last !== before) this.#deps.onChange();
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

/** While data moves its numbers change all the time; that it moves is what matters. */
function fingerprintOf(counts: z.infer<typeof clusterSchema>["cluster"]): string {
  const { num_pg, num_pg_active_clean, num_object_degraded, num_object_unfound, ...maps } = counts;
  return JSON.stringify({
    ...maps,
    clean: num_pg === num_pg_active_clean,
    degraded: num_object_degraded > 0,
    unfound: num_object_unfound > 0,
  });
}
