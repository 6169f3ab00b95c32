import type { Job } from "#api/contract/jobs.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

/** The jobs that erase removed disks on a node, oldest first. */
export async function erasures(lab: Lab, node: string): Promise<Job[]> {
  return ((await lab.get(node, "/1.0/jobs")) as Job[]).filter(({ kind }) => kind === "disk.erase");
}

/** Waits until all erasures on a node have ended, and returns the last. */
export function erasure(lab: Lab, node: string): Promise<Job> {
  const ended = async (note: (seen: unknown) => void): Promise<Job | undefined> => {
    const jobs = await erasures(lab, node);
    note(jobs);
    return jobs.some(({ state }) => state === "running") ? undefined : jobs.at(-1);
  };
  return lab.waitFor("the erasure to end", ended, minutes(2));
}
