import type { Job } from "../../api/contract/jobs.ts";

const preparingKinds = ["update.run", "update.run-package", "update.automatic", "cluster.reboot"];

/** Whether one of these running jobs is about to start an update or a reboot. */
export function isPreparingRollout(jobs: readonly Pick<Job, "kind">[]): boolean {
  return jobs.some(({ kind }) => preparingKinds.includes(kind));
}

/** A job that has asked a member for a download reports that download's progress itself. */
export function withoutSubtasks<Listed extends Pick<Job, "kind">>(
  jobs: readonly Listed[],
): readonly Listed[] {
  const isReported = isPreparingRollout(jobs) || jobs.some(({ kind }) => kind === "update-check");
  return isReported ? jobs.filter(({ kind }) => kind !== "update-fetch") : jobs;
}
