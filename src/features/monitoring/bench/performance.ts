import { adminConnection } from "#ceph/command/rbd.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { memberFacts } from "#node/member/cluster-report.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { runProgram } from "#process/run-program.ts";
import { LatencyWatch } from "./latency-watch.ts";
import { ClientBench } from "./measure-client.ts";

/** In a larger cluster, only the voters sample the latencies of the OSDs. */
const maxSamplingMembers = 16;

/** Holds what this feature keeps between requests, and does its work in the background. */
export class Performance implements Resident {
  readonly clientBench: ClientBench;
  readonly latencies: LatencyWatch;
  readonly #node: Pick<NodeContext, "cluster" | "log">;
  readonly #stop = new AbortController();
  readonly #running = new Map<string, Promise<void>>();

  constructor(node: Pick<NodeContext, "cluster" | "log" | "settings" | "store" | "steadyNow">) {
    const steadyNow = (): number => node.steadyNow();
    this.#node = node;
    this.clientBench = new ClientBench({
      rados: async (args, deadlineMs, signal) => {
        const connection = adminConnection(cephPaths(node.settings.stateDir));
        const command = ["--pdeathsig", "KILL", "rados", ...connection, ...args];
        return (await runProgram("setpriv", command, { deadlineMs, signal })).stdout;
      },
      store: node.store,
      steadyNow,
    });
    this.latencies = new LatencyWatch({
      ceph: () => {
        const { cluster } = node;
        if (cluster === null || cluster.cephView.isResting) return null;
        const isSampler = cluster.journal.members().size <= maxSamplingMembers || cluster.voter.votes;
        return isSampler ? cluster.deps.cephNode.commands : null;
      },
      osds: () => {
        const facts = node.cluster ? memberFacts(node.cluster).flatMap(([, { osds }]) => osds) : [];
        const uuids = new Map(facts.map(({ osd, uuid }) => [osd, uuid]));
        return (node.cluster?.cephView.maps.osds ?? []).flatMap(({ id, up, deviceClass }) =>
          up ? [{ id, deviceClass, uuid: uuids.get(id) ?? `osd.${id}` }] : [],
        );
      },
      steadyNow,
    });
  }

  async follow(): Promise<void> {
    if (!this.#node.cluster?.cephView.answers || this.#stop.signal.aborted) return;
    this.#start("could not remove the objects of a benchmark", (signal) => this.clientBench.sweep(signal));
    this.#start("could not read the latencies of the OSDs", (signal) => this.latencies.sample(signal));
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#running.values());
  }

  /** Starts a task unless it still runs. The other residents do not wait for it. */
  #start(trouble: string, task: (signal: AbortSignal) => Promise<void>): void {
    if (this.#running.has(trouble)) return;
    const running = task(this.#stop.signal)
      .catch((error: unknown) => this.#node.log.debug({ error: messageOf(error) }, trouble))
      .finally(() => this.#running.delete(trouble));
    this.#running.set(trouble, running);
  }
}
