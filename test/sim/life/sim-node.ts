// One run of `microcephd` on a simulated machine: the parts of a node and of its member that the simulated features use.

import { pino } from "pino";
import type { ForwardRequest } from "#api/handlers.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import { kinds } from "#control/decisions.ts";
import { Agent } from "#control/engine/agent.ts";
import { cephSteps, cephUndo } from "#control/steps.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { OutcomePublisher } from "#features/cluster/jobs/failed-jobs.ts";
import { SystemDiskWatch } from "#features/cluster/services/system-disk/watch.ts";
import { features } from "#features/features.ts";
import { CapacityWatch } from "#features/storage/capacity/capacity-watch.ts";
import { Scheduler } from "#features/storage/snapshots/scheduling/scheduler.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { CephView } from "#node/ceph-view.ts";
import { type AnyFeature, kindsOf } from "#node/feature.ts";
import { type JobRunner, Jobs } from "#node/jobs.ts";
import { handleExpulsion } from "#node/member/admission/expulsions.ts";
import type { Losses } from "#node/member/losses.ts";
import { isMaintained } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { methods } from "#node/member/network/member-rpc.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { handleElectorate } from "#node/member/voting/electorate.ts";
import type { NodeContext, RemovedStorage } from "#node/node-context.ts";
import { runProgram } from "#process/run-program.ts";
import { AgentFence } from "#state/journal/agent-fence.ts";
import type { Draft, Entry } from "#state/journal/types.ts";
import { answer } from "./api.ts";
import { simulatedFsid } from "./ceph-answers.ts";
import type { CephState } from "./ceph-state.ts";
import { type Clock, currentActivity, sleep } from "./clock.ts";
import { type Machine, MachineProcess } from "./machine.ts";
import type { Network } from "./network.ts";
import type { SimDocument, SimJournal } from "./records.ts";
import type { SafetyWatch } from "./safety-watch.ts";

export const addresses = ["192.0.2.1", "198.51.100.1"] as const;
export const publicNetwork = "192.0.2.0/24";
export const log = pino({ enabled: false });

const { signal } = new AbortController();
const serviceKinds = kindsOf(features);
const jobKinds = features.flatMap(({ jobs = [] }) => jobs);
const memory = {
  totalBytes: 2 ** 36,
  budgetBytes: 2 ** 35,
  minimumBytes: 0,
  recommendedBytes: 0,
  plannedBytes: 0,
};
const nothing = (): void => undefined;

/** The features that have these routes, in this order. */
export function featuresWith(...routes: string[]): AnyFeature[] {
  return routes.flatMap((route) => features.filter(({ endpoints }) => route in endpoints));
}

/** What all nodes of a simulated cluster share. */
export interface Shared {
  readonly clock: Clock;
  readonly network: Network;
  readonly watch: SafetyWatch;
  readonly journal: SimJournal;
  readonly document: SimDocument;
  readonly ceph: CephState;
  readonly commands: CephCommands;
  readonly placement: Placement;
  readonly view: CephView;
  readonly losses: Losses;
  readonly paths: object;
  /** The planners' last reasons, by subject. */
  readonly reasons: Map<string, readonly string[]>;
  /** The latest run on each member, which may have been killed. */
  readonly nodes: Map<PeerId, SimNode>;
  leader(): PeerId | null;
  presenceOf(peer: PeerId): "alive" | "failed";
  refresh(): Promise<void>;
}

export class SimNode {
  readonly process: MachineProcess;
  readonly cluster: MemberContext;
  readonly daemon: NodeContext;
  readonly agent: Agent;
  readonly scheduler: Scheduler;
  readonly #shared: Shared;
  /** The reconcilers that are not running at the moment. */
  readonly #idle: Set<Reconciler>;

  constructor(machine: Machine, { id, handle }: { id: PeerId; handle: Handle }, shared: Shared) {
    this.#shared = shared;
    this.process = new MachineProcess(machine);
    this.cluster = this.#member(machine, id, handle);
    this.daemon = this.#node(machine);
    this.scheduler = new Scheduler(
      this.cluster,
      async () => undefined,
      async () => new Set(),
    );
    const { cephNode } = this.cluster.deps;
    const added = featuresWith("rebootCluster")[0]?.agentSteps?.(this.cluster);
    this.agent = new Agent({
      fence: new AgentFence({ store: machine.state }),
      confirm: async (entry) => shared.journal.entry(entry)?.state === "open",
      steps: { ...cephSteps(cephNode), ...added?.steps, [kinds.networks]: async () => null },
      undo: { ...cephUndo(cephNode), ...added?.undo },
      log,
    });
    this.#idle = new Set(
      featuresWith("disks", "recordPermit").flatMap((one) => one.reconcilers?.(this.cluster) ?? []),
    );
    this.process.run(() => this.daemon.jobs.resume());
  }

  reconcile(): void {
    for (const task of [...this.#idle]) {
      this.#idle.delete(task);
      const run = this.process.run(() => this.checked(task.run(signal)));
      void Promise.allSettled([run]).then(() => this.#idle.add(task));
    }
  }

  /** An error without a code is a bug of the product or of the simulation, even if its caller tolerates it. */
  checked<T>(work: Promise<T>): Promise<T> {
    return work.catch((error: unknown) => {
      if (!isMicrocephError(error)) this.#shared.watch.fail(error);
      throw error;
    });
  }

  /** Runs `act` on a member, which may be this one. */
  async call<T>(peer: PeerId, act: (node: SimNode) => Promise<T>): Promise<T> {
    const node = this.#shared.nodes.get(peer);
    if (node === undefined) throw new Error(`${peer} has never been a member`);
    const serve = (): Promise<T> => node.process.serve(() => this.checked(act(node)));
    return node === this ? serve() : this.#shared.network.call("members", serve);
  }

  #forward(peer: PeerId, request: ForwardRequest): Promise<object> {
    const job = currentActivity()?.work;
    if (job !== undefined && request.path.endsWith("/restart")) {
      const isRunning = (): boolean =>
        this.process.isAlive && this.daemon.jobs.get(job.id)?.state === "running";
      this.#shared.watch.beforeRestart({ ...job, isRunning });
    }
    return this.call(peer, ({ daemon }) => answer(daemon, request));
  }

  #voter(self: PeerId): object {
    const { journal, reasons, leader } = this.#shared;
    const writer = (): SimJournal => {
      if (leader() !== self) throw new MicrocephError("LEASE_LOST", "this member is not the leader");
      return journal;
    };
    return {
      votes: true,
      readLease: async () => ({ holder: leader() }),
      reasons: () => reasons,
      decide: async (draft: Draft) => writer().open(draft),
      handed: async (id: string) => writer().change(id, { handed: true }),
      close: async (id: string, state: Entry["state"], reason: string) =>
        writer().close(id, { state, reason }),
    };
  }

  #cephNode(machine: Machine, handle: Handle): object {
    const { ceph, commands, placement, paths } = this.#shared;
    const deps = { ...machine.deps, paths, log, run: runProgram };
    return {
      ...{ commands, placement, deps, handle, kinds: serviceKinds },
      osds: () => listLocalOsds(this.cluster.deps.cephNode.deps),
      inOrder: (act: () => unknown) => act(),
      daemons: {
        of: ({ type }: { type: string }) => ({ restart: () => machine.restart(`${type}.${handle}`) }),
      },
      get access() {
        return {
          monitors: [...ceph.placed.mon].map((name) => ({
            name,
            addresses: [{ type: "v2", address: `${addresses[0]}:3300` }],
          })),
        };
      },
    };
  }

  #member(machine: Machine, self: PeerId, handle: Handle): MemberContext {
    const { journal, document, ceph, clock, view, losses, leader, presenceOf, refresh } = this.#shared;
    const now = (): number => clock.now;
    const parts: object = {
      ...{ self, handle, journal, document, cephView: view, losses, wake: nothing, requestRetry: nothing },
      deps: {
        partitions: () => [],
        ...{ log, now, steadyNow: now, interfaces: () => [], onDisks: nothing, store: machine.state },
        cephNode: this.#cephNode(machine, handle),
        events: { next: () => sleep() },
        inject: (request: ForwardRequest) => this.#forward(self, request),
      },
      forward: (peer: PeerId, request: ForwardRequest) => this.#forward(peer, request),
      presence: {
        stateOf: presenceOf,
        view: () => new Map([...journal.members().keys()].map((peer) => [peer, { state: presenceOf(peer) }])),
      },
      quorum: {
        report: () => ({ ok: leader() !== null, holder: leader() }),
        get reachesMajority() {
          return leader() !== null;
        },
      },
      journalSync: { reach: async () => undefined },
      voter: this.#voter(self),
      mesh: {
        request: (peer: PeerId, method: string, body: never) =>
          this.call(peer, async ({ cluster }) => {
            if (method === methods.judge) return handleExpulsion(cluster, self, body);
            if (method === methods.electorate) return handleElectorate(cluster, self, body);
            throw new MicrocephError("NOT_FOUND", `the call ${method} is not simulated`);
          }),
      },
      reconcilers: { publishFacts: nothing, report: nothing, settleFacts: refresh },
      get cephChanges() {
        return ceph.epoch;
      },
      voters: () => [...journal.voters],
      slowDisks: { of: () => null },
      ...{ fullDisks: new Set(), stoppedVoters: new Set(), lostVoters: new Set() },
      publicNetwork: () => publicNetwork,
      publicAddress: () => addresses[0],
      addressesOf: () => addresses,
      isGone: (peer: PeerId) =>
        presenceOf(peer) === "failed" &&
        !isMaintained({ document }, journal.members().get(peer)?.handle ?? ""),
      isMember: (peer: PeerId) => journal.members().has(peer),
      whenCephAnswers: async (onWait: () => void) => {
        for (; !ceph.hasQuorum; await sleep()) onWait();
        return simulatedFsid;
      },
    };
    return parts as MemberContext;
  }

  #node(machine: Machine): NodeContext {
    const { cluster } = this;
    const { events, now } = cluster.deps;
    const runners = jobKinds.map(({ kind, run }): [string, JobRunner] => [
      kind,
      (request, tools) => {
        const parent = currentActivity()?.work;
        const work = { id: tools.id, kind: parent === undefined ? kind : `${parent.kind} > ${kind}` };
        return this.process.run(
          () =>
            this.checked(
              run(daemon, JSON.parse(JSON.stringify(request)), {
                ...tools,
                memory: structuredClone(tools.memory),
              }),
            ),
          work,
        );
      },
    ]);
    const jobs = new Jobs({
      ...{ store: machine.state, runners: Object.fromEntries(runners), log, onChange: nothing },
      // Jobs with the same time of creation would be ordered by their random IDs.
      now: () => ++this.#shared.clock.now,
      cancellable: jobKinds.flatMap(({ kind, cancellable }) => (cancellable ? kind : [])),
    });
    const parts: object = {
      ...{ cluster, events, jobs, log, now, steadyNow: now, settled: nothing, kinds: serviceKinds },
      ...{ settings: { name: machine.name }, store: machine.state, diskTurns: new Exclusive() },
      ...{ disks: { refresh: nothing }, membership: { lifecycle: { state: "member" } } },
      awaitRestarts: async () => undefined,
      dependentsOf: () => [],
      notifyStorageRemoved: (storage: RemovedStorage) => {
        for (const feature of features) feature.onStorageRemoved?.(cluster, storage);
      },
      cephRuntime: { withCorrectedVersion: (_: string, restart: () => Promise<unknown>) => restart() },
      resident: (kind: unknown) => {
        if (kind === SystemDiskWatch) return { faults: { voters: new Map() } };
        if (kind === OutcomePublisher) return { follow: nothing };
        return kind === CapacityWatch ? capacity : { reconcile: async () => ({ ...memory, daemons: [] }) };
      },
    };
    const daemon = parts as NodeContext;
    const capacity: CapacityWatch = new CapacityWatch(daemon);
    return daemon;
  }
}
