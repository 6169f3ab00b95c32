import { z } from "zod";
import { job } from "../../../api/contract/jobs.ts";
import type { PeerId } from "../../../ids/ids.ts";
import { type NamedMember, namedMembers } from "../../../node/member/cluster-report.ts";
import type { CallsMembers, KnowsMembers } from "../../../node/member/member-roles.ts";
import { readFrom } from "../../../node/member-job.ts";
import { routes } from "./routes.ts";

const listedJob = job.pick({ id: true, kind: true, state: true, step: true, createdAt: true });

export interface MemberJob extends z.infer<typeof listedJob> {
  /** The name of the member that runs the job. */
  readonly on: string;
  readonly peer: PeerId;
}

/** The jobs of all members that answer, and the members whose jobs are unknown. */
export async function jobsOfMembers(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<{ readonly jobs: MemberJob[]; readonly silent: readonly NamedMember[] }> {
  const members = namedMembers(cluster);
  const lists = await Promise.allSettled(
    members.map(async ({ id, name, alive }) => {
      if (!alive) throw new Error("offline");
      const reply = await readFrom(cluster, id, routes.jobs.path, { deadlineMs: 10_000, signal });
      return z
        .array(listedJob)
        .parse(reply)
        .map((one) => ({ ...one, on: name, peer: id }));
    }),
  );
  return {
    jobs: lists.flatMap((list) => (list.status === "fulfilled" ? list.value : [])),
    silent: members.filter((_, index) => lists[index]?.status === "rejected"),
  };
}
