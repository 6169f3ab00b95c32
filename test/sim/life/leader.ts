// One term of the leader of a simulated cluster. It runs the product's planners and executors, except that roles such as
// a monitor move at once. Decisions in different lanes are executed at the same time.

import { kinds, laneOf } from "#control/decisions.ts";
import type { Executor, Planner, Proposal } from "#control/engine/controller.ts";
import type { ExecutorDeps } from "#control/engine/executor-deps.ts";
import { cephPlanners } from "#control/monitors/ceph-planner.ts";
import { cephExecutors } from "#control/monitors/executors.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { generateClusterKey } from "#mesh/identity/cluster-key.ts";
import { expelKind, recordOnlyExecutor, spareKind } from "#node/member/admission/expulsions.ts";
import { leaderContext } from "#node/member/leading/leader-context.ts";
import { daemonLimit } from "#node/member/leading/voter-control.ts";
import type { LeaderContext } from "#node/member/member-context.ts";
import { electorateKind } from "#node/member/voting/electorate.ts";
import type { Entry } from "#state/journal/types.ts";
import { MachineProcess } from "./machine.ts";
import { featuresWith, type Shared, type SimNode } from "./sim-node.ts";

const key = generateClusterKey();
const placing = featuresWith("zones", "pools");
const operating = featuresWith("disks", "members", "networks", "rebootCluster", "recordPermit");
/** The planners of rules and roles are costly, so they run only this often in a busy period. */
const placingIntervalMs = 60_000;

export class Leader {
  readonly node: SimNode;
  readonly process: MachineProcess;
  hasResigned = false;
  readonly #shared: Shared;
  readonly #planners: readonly Planner[];
  readonly #operatingPlanners: readonly Planner[];
  #placedAt = 0;
  readonly #executors: Readonly<Record<string, Executor>>;
  readonly #signal = new AbortController().signal;
  readonly #running = new Set<Planner | string>();

  constructor(node: SimNode, shared: Shared) {
    this.node = node;
    this.process = new MachineProcess(node.process.machine);
    this.#shared = shared;
    const { journal, reasons } = shared;
    const context = leaderContext(node.cluster, {
      etcd: async () => [...journal.voters].flatMap((peer) => journal.members().get(peer)?.handle ?? []),
      voters: async () => [...journal.voters],
      key: () => key,
      callMs: () => 10_000,
      later: () => undefined,
      handOver: () => {
        this.hasResigned = true;
      },
      explain: (subject, texts) => reasons.set(subject, texts),
    });
    const [rules = [], operations = []] = [placing, operating].map((some) =>
      some.flatMap((one) => one.decisions?.(node.cluster, context) ?? []),
    );
    const decisions = [...rules, ...operations];
    this.#operatingPlanners = operations.flatMap(({ planners }) => Object.values(planners));
    const { seats, daemons } = cephPlanners({ daemonLimit }, context);
    this.#planners = [...decisions.flatMap(({ planners }) => Object.values(planners)), seats, daemons].filter(
      (planner) => planner !== undefined,
    );
    this.#executors = {
      ...cephExecutors(
        this.#executorDeps(context),
        decisions.flatMap(({ executors = [] }) => executors),
      ),
      ...Object.fromEntries([electorateKind, expelKind, spareKind].map((kind) => [kind, recordOnlyExecutor])),
    };
  }

  /** Starts every executor and planner that is not still running. */
  async plan(): Promise<void> {
    const { journal, clock, watch } = this.#shared;
    const places = watch.consents === null || clock.now - this.#placedAt >= placingIntervalMs;
    if (places) this.#placedAt = clock.now;
    for (const entry of journal.openEntries()) this.#execute(entry);
    for (const planner of places ? this.#planners : this.#operatingPlanners) {
      this.#start(planner, async () => {
        for (const proposal of await planner(this.#signal, 1)) this.#decide(proposal);
      });
      await clock.idle();
    }
  }

  /** A coded error only means that the leader tries again. */
  #start(task: Planner | string, act: () => Promise<void>, entry?: Entry): void {
    if (this.#running.has(task)) return;
    this.#running.add(task);
    void this.node
      .checked(this.process.run(act, entry))
      .catch((error: unknown) => this.#shared.reasons.set("error", [messageOf(error)]))
      .finally(() => this.#running.delete(task));
  }

  #decide(proposal: Proposal): void {
    const { journal, ceph } = this.#shared;
    const { kind, body, agent, reason, lane } = proposal;
    const overlaps = (other: string): boolean =>
      `${other}/`.startsWith(`${lane}/`) || lane.startsWith(`${other}/`);
    if (journal.openEntries().map(laneOf).some(overlaps)) return;
    const { peer, handle, type } = body as { peer: PeerId; handle: string; type: "mgr" | "mds" };
    const roles: Record<string, () => unknown> = {
      [kinds.voter]: () => journal.voters.add(peer),
      [kinds.voterOut]: () => journal.voters.delete(peer),
      [kinds.monitor]: () => ceph.placed.mon.add(handle),
      [kinds.monitorOut]: () => ceph.placed.mon.delete(handle),
      [kinds.daemon]: () => ceph.placed[type].add(handle),
      [kinds.daemonOut]: () => ceph.placed[type].delete(handle),
    };
    const move = roles[kind];
    if (move !== undefined) {
      journal.record(kind, body as object, agent, reason);
      move();
    } else if (kind in this.#executors) this.#execute(journal.open(proposal));
    else throw new Error(`the decision ${kind} is not simulated`);
  }

  #execute(entry: Entry): void {
    const { journal } = this.#shared;
    const executor = this.#executors[entry.kind];
    if (executor === undefined) return;
    const execute = async (): Promise<void> => {
      const outcome = await executor(entry, this.#signal);
      journal.close(entry.id, outcome);
      if (entry.kind === "member.remove" && outcome.state === "done")
        journal.remove((entry.body as { peer: PeerId }).peer);
    };
    this.#start(entry.id, execute, entry);
  }

  #executorDeps({ voters: _, ...context }: LeaderContext): ExecutorDeps {
    const { journal, presenceOf } = this.#shared;
    const parts: Partial<ExecutorDeps> = {
      ...context,
      access: async () => ({}) as never,
      current: (id) => journal.entry(id) as Entry,
      handed: async (id) => void journal.change(id, { handed: true }),
      restamp: async (id) => journal.restamp(id),
      sendTask: (peer, task) => this.node.call(peer, ({ agent }) => agent.execute(task)),
      cancel: (peer, entry) =>
        this.node.call(peer, ({ agent }) => agent.cancel({ ...entry, entry: entry.id })),
      isConnected: (peer) => presenceOf(peer) === "alive",
      isGone: (peer) => !journal.members().has(peer),
      alive: () =>
        new Map(context.members().flatMap(({ handle, peer, alive }) => (alive ? [[handle, peer]] : []))),
    };
    return parts as ExecutorDeps;
  }
}
