import type { Job } from "#api/contract/jobs.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { call } from "./api.ts";

export type RunningJob = Job & { readonly node: string };

/** Each member costs one request. */
const mostMembers = 16;
/** A member that has just failed must not delay the report of its failure. */
const patienceMs = 1_500;

/** By member. A browser opens only six connections to a host, so requests to a slow member must not pile up. */
const pending = new Map<string, Promise<readonly Job[]>>();

function jobsOf(member: string): Promise<readonly Job[]> {
  const request =
    pending.get(member) ??
    call("jobs", {}, member)
      .catch(() => [])
      .finally(() => pending.delete(member));
  pending.set(member, request);
  return request;
}

/** The running jobs of the members that answer. */
export async function runningJobs({ members }: StatusReport): Promise<RunningJob[]> {
  const timeout = new Promise<readonly Job[]>((resolve) => setTimeout(resolve, patienceMs, []));
  const lists = members
    .filter(({ presence }) => presence === "alive")
    .slice(0, mostMembers)
    .map(async ({ id, name }) => {
      const jobs = await Promise.race([jobsOf(id), timeout]);
      return jobs.filter(({ state }) => state === "running").map((job) => ({ ...job, node: name }));
    });
  return (await Promise.all(lists)).flat();
}

export function nodesAddingDisks(jobs: readonly RunningJob[]): string[] {
  return [...new Set(jobs.filter(({ kind }) => kind === "disk.add").map(({ node }) => node))];
}
