// The leader of a simulated cluster. It runs the product's planners, and its executors for everything about storage.
import { kinds } from "../../../src/control/decisions.ts";
import type { Executor, Planner, Proposal } from "../../../src/control/engine/controller.ts";
import { cephPlanners } from "../../../src/control/monitors/ceph-planner.ts";
import { isMicrocephError } from "../../../src/errors/microceph-error.ts";
import { feature as members } from "../../../src/features/lifecycle/members/feature.ts";
import { feature as disks } from "../../../src/features/storage/disks/feature.ts";
import { feature as failureDomain } from "../../../src/features/storage/failure-domain/feature.ts";
import { feature as pools } from "../../../src/features/storage/pools/feature.ts";
import type { PeerId } from "../../../src/ids/ids.ts";
import { generateClusterKey } from "../../../src/mesh/identity/cluster-key.ts";
import { leaderContext } from "../../../src/node/member/leader-context.ts";
import type { MemberContext } from "../../../src/node/member/member-context.ts";
import { daemonLimit } from "../../../src/node/member/voter-control.ts";
import type { Entry } from "../../../src/state/journal/types.ts";
import type { CephState } from "./ceph-state.ts";
import type { SimJournal } from "./records.ts";

const key = generateClusterKey();
const { signal } = new AbortController();

export interface LeaderDeps {
  readonly journal: SimJournal;
  readonly ceph: CephState;
  /** The agent of a member stops an OSD before it is purged. */
  readonly stopOsd: (uuid: string) => void;
  readonly resign: () => void;
}

export class Leader {
  readonly member: MemberContext;
  /** The planners' last reasons, by subject, for the report of a job that does not end. */
  readonly reasons = new Map<string, readonly string[]>();
  readonly #deps: LeaderDeps;
  readonly #planners: readonly Planner[];
  readonly #executors: Readonly<Record<string, Executor>>;

  constructor(member: MemberContext, deps: LeaderDeps) {
    this.member = member;
    this.#deps = deps;
    const { journal } = deps;
    const holder = leaderContext(member, {
      etcd: async () => [...journal.voters].flatMap((peer) => journal.members().get(peer)?.handle ?? []),
      voters: async () => [...journal.voters],
      key: () => key,
      callMs: () => 10_000,
      later: () => undefined,
      handOver: deps.resign,
      explain: (subject, reasons) => this.reasons.set(subject, reasons),
    });
    const decisions = [failureDomain, pools, disks, members].flatMap(
      (one) => one.decisions?.(member, holder) ?? [],
    );
    const { seats, daemons } = cephPlanners({ daemonLimit }, holder);
    this.#planners = [...decisions.flatMap(({ planners }) => Object.values(planners)), seats, daemons].filter(
      (planner) => planner !== undefined,
    );
    const tools = {
      ceph: () => member.deps.cephNode.commands,
      sendToAgent: async ({ body }: Entry) => deps.stopOsd((body as { uuid: string }).uuid),
      withdraw: async (_: Entry, reason: string) => ({ state: "abandoned", reason }),
    };
    this.#executors = Object.assign(
      {},
      ...decisions.map(({ executors }) => executors?.(holder as never, tools as never)),
    );
  }

  /** Runs every planner once, and executes its proposals. A coded error only means that the leader tries again. */
  async plan(): Promise<void> {
    for (const planner of this.#planners) {
      try {
        for (const proposal of await planner(signal, 1)) await this.#execute(proposal);
      } catch (error) {
        if (!isMicrocephError(error)) throw error;
        this.reasons.set("error", [error.message]);
      }
    }
  }

  async #execute({ kind, body, agent, reason }: Proposal): Promise<void> {
    const { journal, ceph } = this.#deps;
    const entry = journal.record(kind, body as object, agent, reason);
    const { peer, handle, type } = body as { peer: PeerId; handle: string; type: "mgr" | "mds" };
    const roles: Record<string, () => unknown> = {
      [kinds.voter]: () => journal.voters.add(peer),
      [kinds.voterOut]: () => journal.voters.delete(peer),
      [kinds.monitor]: () => ceph.placed.mon.add(handle),
      [kinds.monitorOut]: () => ceph.placed.mon.delete(handle),
      [kinds.daemon]: () => ceph.placed[type].add(handle),
      [kinds.daemonOut]: () => ceph.placed[type].delete(handle),
    };
    if (kind in roles) return void roles[kind]?.();
    const executor = this.#executors[kind];
    if (executor === undefined) throw new Error(`the decision ${kind} is not simulated`);
    Object.assign(entry, { state: "open" });
    let state = "abandoned";
    try {
      ({ state } = await executor(entry, signal));
    } finally {
      Object.assign(entry, { state });
    }
    if (kind === "member.remove" && state === "done") journal.remove(peer);
  }
}
