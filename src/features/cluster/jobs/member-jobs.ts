import { z } from "zod";
import { job } from "#api/contract/jobs.ts";
import type { PeerId } from "#ids/ids.ts";
import { askMembers } from "#node/member/ask-members.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";

const listedJob = job.pick({
  id: true,
  kind: true,
  state: true,
  step: true,
  stepCode: true,
  createdAt: true,
});

export interface MemberJob extends z.infer<typeof listedJob> {
  /** The name of the member that runs the job. */
  readonly on: string;
  readonly peer: PeerId;
}

/** The jobs of all members that answer, and the members whose jobs are unknown. */
export async function jobsOfMembers(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
  deadlineMs = 10_000,
): Promise<{ readonly jobs: MemberJob[]; readonly silent: readonly NamedMember[] }> {
  const ask = async ({ id }: NamedMember): Promise<z.infer<typeof listedJob>[]> =>
    z.array(listedJob).parse(await readFrom(cluster, id, "jobs", { deadlineMs, signal }));
  const { answered, silent } = await askMembers(namedMembers(cluster), ask, signal);
  return {
    jobs: answered.flatMap(({ member, answer }) =>
      answer.map((one) => ({ ...one, on: member.name, peer: member.id })),
    ),
    silent: silent.map(({ member }) => member),
  };
}
