// What the members publish about their jobs: the failures that nobody has seen, and the last job on each named topic.
import { z } from "zod";
import { job, kindsThatNameFiles } from "#api/contract/jobs.ts";
import { errorCodes, isErrorCode } from "#errors/codes.ts";
import type { MemberRef } from "#health/condition.ts";
import type { JobRecord } from "#node/jobs.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";

const mostOutcomes = 32;
const longestText = 400;
const text = z.string().max(longestText);

const outcome = job.pick({ id: true, state: true }).extend({
  kind: text,
  /** When the job ended, or else when it began. */
  at: z.iso.datetime(),
  topic: z.object({ key: text, subject: text, title: text, needsKey: z.boolean() }).partial(),
  /** Present while the job's failure is an incident. */
  failure: z.object({ reason: text, remedy: text }).optional(),
});
type Outcome = z.output<typeof outcome>;
export type MemberOutcome = Outcome & { readonly member: MemberRef };

export const outcomesFact: FactKind<Outcome[]> = {
  key: "jobOutcomes",
  schema: z.array(outcome).max(mostOutcomes),
};

/** A command or a page that follows a job can take this long to receive its failure. */
const deliveryMs = 15_000;
/** Nobody keeps watching a job for longer, even if a terminal or a page still follows it. */
const watchedMs = 600_000;

const isSettled = (one: JobRecord): boolean =>
  one.state === "success" || one.error?.code === "CANCELLED" || one.notice === "dismissed";

function isUnattended({ state, notice, createdAt, updatedAt }: JobRecord, now: number): boolean {
  const [start, end] = [Date.parse(createdAt), Date.parse(updatedAt)];
  const isUnseen = notice === undefined ? now - end >= deliveryMs : end - start >= watchedMs;
  return state === "failure" && isUnseen;
}

/** Viewers and alerts show the text, and may not learn the names of users' files. */
function failureOf({ kind, error }: JobRecord): Outcome["failure"] {
  if (error === null) return undefined;
  const { meaning, remedy } = errorCodes[isErrorCode(error.code) ? error.code : "INTERNAL"];
  const namesFiles = kindsThatNameFiles.includes(kind);
  return {
    reason: (namesFiles ? meaning : error.message).slice(0, longestText),
    remedy: (namesFiles ? remedy : (error.hint ?? remedy)).slice(0, longestText),
  };
}

/** An unattended failure lasts until the same work succeeds, even if a repetition fails while somebody watches. */
export function outcomesOf(jobs: readonly JobRecord[], now: number): Outcome[] {
  const attempts = Map.groupBy(
    jobs
      .filter(({ topic }) => topic !== undefined)
      .map((one): JobRecord => (one.refusal ? { ...one, state: "failure", error: one.refusal } : one)),
    ({ kind, topic, request }) => `${kind} ${topic?.key ?? JSON.stringify(request)}`,
  );
  const outcomes = [...attempts.values()].flatMap((all): Outcome[] => {
    const open = all.slice(all.findLastIndex(isSettled) + 1);
    return all.slice(-1).flatMap((last) => {
      const { id, kind, state, topic = {} } = last;
      const at = state === "running" ? last.createdAt : last.updatedAt;
      const failure = open.some((one) => isUnattended(one, now)) ? failureOf(last) : undefined;
      if (failure === undefined) return topic.key === undefined ? [] : [{ id, kind, state, at, topic }];
      return [{ id, kind, state, at, topic, failure }];
    });
  });
  return outcomes.sort((a, b) => a.at.localeCompare(b.at)).slice(-mostOutcomes);
}

/** The outcomes of all members, oldest first. Only the last job on a topic counts, whichever member ran it. */
export function jobOutcomes(cluster: KnowsMembers): MemberOutcome[] {
  const { nodes } = cluster.document.view();
  const all = namedMembers(cluster)
    .flatMap(({ id, name }) =>
      (readFact(outcomesFact, nodes[id]) ?? []).map((one) => ({ ...one, member: { id, name } })),
    )
    .sort((a, b) => a.at.localeCompare(b.at));
  return [...Map.groupBy(all, ({ id, topic }) => topic.key ?? id).values()]
    .flatMap((attempts) => attempts.slice(-1))
    .sort((a, b) => a.at.localeCompare(b.at));
}
