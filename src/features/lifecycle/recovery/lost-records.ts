import { z } from "zod";
import { keyHolders } from "#ceph/command/ciphers.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { lastRebuildOf } from "#node/member/cluster-facts.ts";
import type { MonitorRecord } from "#node/monitor-records.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { Poller } from "#node/poller.ts";
import { commandsOf } from "#node/runtime-of.ts";

const callTimeoutMs = 15_000;

const recordLost = defineCondition<MonitorRecord>({
  code: "LOST_IN_REBUILD",
  severity: "warning",
  healthCheck: "passwords, keys or settings were lost when the monitors were rebuilt",
  problem: ({ title }) => say`the rebuild of the monitors has not brought back ${title}`,
  advice: ({ advice }) => advice,
});

async function storedNames(ceph: CephCommands, call: CallOptions): Promise<Set<string>> {
  const [paths, users, { modules }] = await Promise.all([
    query(ceph, ["config-key", "ls"], z.array(z.string()), call),
    keyHolders(ceph, call),
    query(ceph, ["mgr", "dump"], z.object({ modules: z.array(z.string()) }), call),
  ]);
  return new Set([...paths, ...users.map(({ entity }) => entity), ...modules]);
}

/**
 * Finds the records that rebuilt monitors lack, although a gateway may still work with its own copy. It asks the monitors
 * after a rebuild and after the daemon's start, and then only while a record is missing.
 */
export class LostRecords extends Poller implements Resident {
  protected readonly everyMs = 5_000;
  readonly #node: Pick<NodeContext, "cluster" | "log" | "monitorRecords">;
  #last: { readonly rebuild: string; readonly lost: readonly string[] } | null = null;

  constructor(node: Pick<NodeContext, "cluster" | "log" | "monitorRecords">) {
    super();
    this.#node = node;
    this.start();
  }

  async follow(): Promise<void> {}

  conditions(): Condition[] {
    const lost = this.#last?.lost ?? [];
    const records = lost.length === 0 ? [] : this.#records();
    return records
      .filter(({ name }) => lost.includes(name))
      .map((record) => ({ ...recordLost.raise(record), causes: record.causes ?? [] }));
  }

  #records(): MonitorRecord[] {
    return this.#node.monitorRecords(this.#node.cluster?.document.view().services ?? {});
  }

  protected async poll(signal: AbortSignal): Promise<void> {
    const { cluster, log } = this.#node;
    if (cluster === null || !cluster.cephView.answers || cluster.document.refetching) return;
    const rebuild = lastRebuildOf(cluster.journal.entries());
    if (rebuild === null || (this.#last?.rebuild === rebuild && this.#last.lost.length === 0)) return;
    const needed = this.#records().map(({ name }) => name);
    try {
      const stored = await storedNames(commandsOf(cluster), { deadlineMs: callTimeoutMs, signal });
      this.#last = { rebuild, lost: needed.filter((name) => !stored.has(name)) };
    } catch (error) {
      log.warn({ error: messageOf(error) }, "could not check which records the rebuilt monitors lack");
    }
  }
}
