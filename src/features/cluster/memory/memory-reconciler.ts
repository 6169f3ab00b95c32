import { isDeepStrictEqual } from "node:util";
import type { BudgetedDaemon } from "#ceph/plan/memory-budget.ts";
import type { Runner, UnitStatus } from "#ceph/runner/runner.ts";
import { daemonSlice } from "#ceph/runner/start-supervisor.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { MemberContext, ReconcilersContext } from "#node/member/member-context.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { daemonDepsOf, runnerOf } from "#node/runtime-of.ts";
import { coalesceCalls } from "#process/coalesce-calls.ts";
import type { MemoryFacts, NodeFacts } from "#state/document/cluster-document.ts";
import { applyBudget, type BudgetDeps, type BudgetResult, publishedOperatorValues } from "./apply-budget.ts";
import { configuredBudget } from "./budget-setting.ts";
import { readHostMemory } from "./host-memory.ts";
import { budgetFact } from "./memory-facts.ts";
import { oomPenalty, raiseOomScore } from "./oom-scores.ts";

/** Nothing announces a change of the host's memory or of the operator's values in Ceph, so both are polled. */
const pollIntervalMs = 60_000;
/** The first delay before a daemon that is starting or stopping is checked again. It doubles up to the poll interval. */
const firstRetryMs = 1_000;
/** A starting daemon changes its status several times, and several daemons often start together. */
const gatherMs = 200;

interface Member extends Pick<MemberContext, "handle"> {
  readonly self: string;
  readonly document: {
    view(): {
      readonly settings: Readonly<Record<string, string>>;
      readonly nodes: Readonly<Record<string, Pick<NodeFacts, "memory">>>;
    };
  };
  readonly reconcilers: Pick<ReconcilersContext, "report">;
  readonly deps: {
    readonly cephNode: {
      readonly deps: Pick<BudgetDeps, "paths"> & { readonly runner: Pick<Runner, "list" | "onChange"> };
    };
  };
}

interface Node extends Pick<BudgetDeps, "kinds">, Pick<NodeContext, "log" | "memoryUse"> {
  readonly cluster: Member | null;
  readonly settings: Pick<NodeContext["settings"], "runner">;
}

/** Keeps the memory targets and OOM scores of this member's daemons up to date, and publishes the member's budget. */
export class MemoryReconciler implements Resident {
  readonly #node: Node;
  #member: Member | null = null;
  #unsubscribe: (() => void) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #retryMs = firstRetryMs;
  #configuredBytes: number | null = null;
  #programs: readonly BudgetedDaemon[] = [];
  #last: BudgetResult | null = null;
  #hasWarnedOfScores = false;
  #isStopped = false;

  constructor(node: Node) {
    this.#node = node;
  }

  /** Runs a round that begins after this call. Resolves with null unless this node is a member. */
  readonly reconcile: () => Promise<MemoryFacts | null> = coalesceCalls(() =>
    this.follow().then(() => this.#round()),
  );

  async follow(): Promise<void> {
    const member = this.#isStopped ? null : this.#node.cluster;
    if (member !== this.#member) {
      this.#unsubscribe?.();
      clearTimeout(this.#timer);
      this.#member = member;
      this.#last = null;
      const runner = member && runnerOf(member);
      this.#unsubscribe = runner?.onChange((status) => {
        void this.#raiseScore(status);
        this.#retryMs = firstRetryMs;
        this.#schedule(gatherMs);
      });
      this.#schedule(0);
    } else if (
      member !== null &&
      (budgetOf(member) !== this.#configuredBytes ||
        !isDeepStrictEqual(this.#node.memoryUse(), this.#programs))
    ) {
      this.#schedule(0);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.reconcile();
  }

  #schedule(delayMs: number): void {
    clearTimeout(this.#timer);
    if (this.#member === null) return;
    this.#timer = setTimeout(() => {
      this.reconcile().catch((error: unknown) => {
        this.#node.log.warn({ error: messageOf(error) }, "could not apply this node's memory budget");
        this.#schedule(pollIntervalMs);
      });
    }, delayMs);
    this.#timer.unref();
  }

  async #round(): Promise<MemoryFacts | null> {
    const member = this.#member;
    if (member === null) return null;
    const { kinds, settings, log } = this.#node;
    const { runner, paths } = daemonDepsOf(member);
    const timerBefore = this.#timer;
    const configuredBytes = budgetOf(member);
    this.#configuredBytes = configuredBytes;
    const programs = this.#node.cluster === member ? this.#node.memoryUse() : [];
    this.#programs = programs;
    const [host, units] = await Promise.all([
      readHostMemory(settings.runner === "systemd" ? `/${daemonSlice}` : null),
      runner.list(),
    ]);
    await Promise.all(units.map((unit) => this.#raiseScore(unit)));
    const operatorValues =
      this.#last?.operatorValues ??
      publishedOperatorValues(member.document.view().nodes[member.self]?.memory?.daemons ?? [], units);
    const result = await applyBudget(
      { host, configuredBytes, units, programs, operatorValues },
      { kinds, paths, log },
    );
    if (member !== this.#member) return null;

    if (!isDeepStrictEqual(result.facts, this.#last?.facts))
      member.reconcilers.report(budgetFact, result.facts);
    this.#last = result;
    // A change that arrived during this round has already scheduled the next one.
    if (this.#timer === timerBefore) {
      // A unit that has stopped may be about to be removed, which the runner does not announce.
      const isSettled = result.isComplete && units.every(({ state }) => state === "running");
      this.#schedule(isSettled ? pollIntervalMs : this.#retryMs);
      this.#retryMs = isSettled ? firstRetryMs : Math.min(2 * this.#retryMs, pollIntervalMs);
    }
    return result.facts;
  }

  async #raiseScore(status: UnitStatus): Promise<void> {
    const { kinds, log } = this.#node;
    const type = kinds.typeOfUnit(status.unit);
    const service = kinds.services.find((kind) => kind.type === type);
    try {
      await raiseOomScore(status, oomPenalty(type, service));
    } catch (error) {
      const level = this.#hasWarnedOfScores ? "debug" : "warn";
      this.#hasWarnedOfScores = true;
      log[level](
        { unit: status.unit, error: messageOf(error) },
        "could not set the order in which the kernel kills daemons when memory runs out (OOM score)",
      );
    }
  }
}

function budgetOf({ document, handle }: Member): number | null {
  return configuredBudget(document.view().settings, handle);
}
