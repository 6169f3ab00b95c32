import { isDeepStrictEqual } from "node:util";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, run, say, type Text, withCommand } from "#health/text.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { readFact } from "#state/document/fact-kind.ts";
import { type MemberOutcome, outcomesFact, outcomesOf } from "./outcomes.ts";

const jobFailed = defineCondition<{ title: string; node: string; reason: string; advice: Text }>({
  code: "JOB_FAILED",
  severity: "warning",
  problem: ({ title, node, reason }) => say`${title} has failed on ${node}: ${reason.replace(/\.$/, "")}`,
  advice: ({ advice }) => advice,
});

/** @param repetition the advice that repeats the job, if its feature can do that safely days later */
export function failedJobConditions(
  { id, kind, topic, failure, member }: MemberOutcome,
  repetition?: Text,
): Condition[] {
  if (failure === undefined) return [];
  const job = { id, member };
  const ending =
    repetition === undefined
      ? say`The warning ends when the same operation succeeds. To dismiss it, ${run("dismissJob", job)}`
      : say`To give up instead, ${mayRun("dismissJob", job)}. ${repetition}`;
  const advice = say`Read the details${withCommand("showJob", job)}. ${failure.remedy} ${ending}`;
  const title = topic.title ?? `The job ${kind}`;
  const condition = jobFailed.raise({ title, node: member.name, reason: failure.reason, advice });
  return [{ ...condition, incidentId: `job:${topic.key ?? id}` }];
}

/** Publishes the outcomes of this member's jobs. */
export class OutcomePublisher implements Resident {
  readonly #node: NodeContext;
  readonly #unsubscribe: () => void;

  constructor(node: NodeContext) {
    this.#node = node;
    this.#unsubscribe = node.events.on((event) => {
      if (event.type === "job.changed") void this.follow();
    });
  }

  async follow(): Promise<void> {
    const { cluster, jobs } = this.#node;
    if (cluster === null) return;
    const outcomes = outcomesOf(jobs.list(), this.#node.now());
    const published = readFact(outcomesFact, cluster.document.view().nodes[cluster.self]) ?? [];
    if (!isDeepStrictEqual(outcomes, published)) cluster.reconcilers.report(outcomesFact, outcomes);
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
  }
}
