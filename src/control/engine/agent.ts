import type { Logger } from "pino";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { EntryId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { AgentFence } from "#state/journal/agent-fence.ts";
import type { ReceivedTask } from "#state/journal/task-check.ts";
import type { DecisionNumber } from "#state/journal/types.ts";

/** A task: a decision as it is sent to the agent that executes it. */
export interface Task extends ReceivedTask {
  /** Data that the step needs and that the journal must not store, such as keys and the current monitor map. */
  readonly payload: Json;
}

export interface StepTools {
  /**
   * A step awaits this right before its irreversible action. Throws STALE_DECISION unless a linearizable read shows
   * that the decision is still open and still has the task's decision number.
   */
  confirm(): Promise<void>;
  readonly signal: AbortSignal;
  readonly log: Logger;
}

/** Executes one kind of decision. It must be idempotent, because it runs again after a crash. */
export type Step = (task: Task, tools: StepTools) => Promise<Json>;

/**
 * The methods of `AgentFence` that the agent uses. The fence stores on disk which decisions this node has executed or
 * cancelled, and rejects outdated tasks.
 */
export type Fence = Pick<AgentFence, "check" | "finish" | "acknowledgeCancel">;

/**
 * Reverts whatever an interrupted step may have begun. Returns:
 * - true if the step never took effect;
 * - false if the step has taken effect and cannot be reverted;
 * - "reverted" if the step had completed, and this call has reverted it.
 */
export type Undo = (body: Json, entry: EntryId) => Promise<boolean | "reverted">;

export interface AgentDeps {
  readonly fence: Fence;
  /**
   * Whether a linearizable read shows that the journal entry is open and has exactly this decision number. Throws if
   * etcd has no quorum.
   */
  confirm(entry: EntryId, number: DecisionNumber, signal: AbortSignal): Promise<boolean>;
  readonly steps: Readonly<Record<string, Step>>;
  readonly undo?: Readonly<Record<string, Undo>>;
  /**
   * The kinds of decisions whose effect does not depend on their order among the decisions of other lanes. Such a task
   * is retried under its old number after another task has overtaken it, if a voter first confirms that number. Two
   * failing tasks would otherwise need a new number, and so a journal record, for every attempt.
   */
  readonly unorderedKinds?: readonly string[];
  readonly log: Logger;
}

/**
 * Executes the leader's tasks on this node. The agent refuses a task whose decision number has been superseded, never
 * runs two tasks of one journal entry concurrently, and stores the results. A task that is sent twice is therefore
 * answered twice but executed once.
 */
export class Agent {
  readonly #deps: AgentDeps;
  readonly #running = new Map<EntryId, { readonly done: Promise<Json>; readonly stop: AbortController }>();
  readonly #cancelling = new Map<EntryId, Promise<boolean>>();
  #stopped = false;

  constructor(deps: AgentDeps) {
    this.#deps = deps;
  }

  /** Executes a task, or returns its stored result if it has been executed before. */
  async execute(task: Task): Promise<Json> {
    if (this.#stopped) throw new MicrocephError("CANCELLED", "the daemon is stopping");
    const before = this.#running.get(task.entry);
    if (before) {
      // An earlier task for the same journal entry is still running, possibly with an older decision number. Wait until
      // the earlier task ends, and then try the new task again. If the earlier task is outdated, it ends at its next
      // call of `confirm`, which throws.
      await before.done.catch(() => undefined);
      return this.execute(task);
    }
    const cancelling = this.#cancelling.get(task.entry);
    if (cancelling) {
      // A task must not start while its entry is being cancelled. Wait for the cancellation, and then try again. If the
      // cancellation succeeded, the fence rejects the task.
      await cancelling.catch(() => undefined);
      return this.execute(task);
    }
    const step = this.#deps.steps[task.kind];
    if (!step)
      throw new MicrocephError(
        "USAGE",
        `this node's version of MicroCeph Mesh does not support the cluster's decisions of the kind ${task.kind}`,
      );
    const verdict = this.#deps.fence.check(task.entry, task.number);
    if (verdict.verdict === "done") return verdict.result;
    const isOvertaken = verdict.verdict === "overtaken";
    if (verdict.verdict === "stale" || (isOvertaken && !this.#deps.unorderedKinds?.includes(task.kind))) {
      throw new MicrocephError(
        "STALE_DECISION",
        `decision ${task.entry} was not executed, because a later decision replaced it`,
      );
    }
    const stop = new AbortController();
    const done = this.#run(task, isOvertaken ? confirmedFirst(step) : step, stop.signal);
    this.#running.set(task.entry, { done, stop });
    try {
      return await done;
    } finally {
      this.#running.delete(task.entry);
    }
  }

  /**
   * Cancels a decision on this node. Reverts whatever its step has begun, and durably promises never to execute the
   * decision. Returns false if the decision has already completed or taken effect.
   */
  async cancel(task: Omit<Task, "payload">): Promise<boolean> {
    if (this.#stopped) throw new MicrocephError("CANCELLED", "the daemon is stopping");
    const before = this.#cancelling.get(task.entry);
    if (before) {
      await before.catch(() => undefined);
      return this.cancel(task);
    }
    const cancelling = this.#cancel(task).finally(() => this.#cancelling.delete(task.entry));
    this.#cancelling.set(task.entry, cancelling);
    return cancelling;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const { stop } of this.#running.values()) stop.abort();
    const running = [...this.#running.values()].map(({ done }) => done);
    await Promise.allSettled([...running, ...this.#cancelling.values()]);
  }

  async #cancel({ entry, number, kind, body }: Omit<Task, "payload">): Promise<boolean> {
    const running = this.#running.get(entry);
    running?.stop.abort();
    await running?.done.catch(() => undefined);
    const undo = this.#deps.undo?.[kind];
    const undone = undo === undefined || (await undo(body, entry));
    if (undone === false) return false;
    return this.#deps.fence.acknowledgeCancel(entry, number, undone === "reverted");
  }

  async #run(task: Task, step: Step, signal: AbortSignal): Promise<Json> {
    const log = this.#deps.log.child({ entry: task.entry, kind: task.kind });
    log.info({ number: task.number }, "executing a decision");
    const confirm = async (): Promise<void> => {
      const open = await this.#deps.confirm(task.entry, task.number, signal);
      if (!open)
        throw new MicrocephError(
          "STALE_DECISION",
          `decision ${task.entry} is not executed, because it has already been completed or cancelled`,
        );
    };
    try {
      const result = await step(task, { confirm, signal, log });
      this.#deps.fence.finish(task.entry, task.number, result);
      log.info("decision executed");
      return result;
    } catch (error) {
      const level = isMicrocephError(error, "STALE_DECISION") ? "info" : "warn";
      log[level]({ error: messageOf(error) }, "could not execute a decision");
      throw error;
    }
  }
}

function confirmedFirst(step: Step): Step {
  return async (task, tools) => {
    await tools.confirm();
    return step(task, tools);
  };
}
