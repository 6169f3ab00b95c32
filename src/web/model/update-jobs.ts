import type { Job } from "#api/contract/jobs.ts";

const preparingKinds = ["update.run", "update.run-package", "update.automatic", "cluster.reboot"];

/** Whether one of these running jobs is about to start an update or a reboot. */
export function isPreparingRollout(jobs: readonly Pick<Job, "kind">[]): boolean {
  return jobs.some(({ kind }) => preparingKinds.includes(kind));
}

/** By kind of job, the kinds of jobs that start it and report its progress themselves. */
const parentKinds: Readonly<Record<string, RegExp>> = {
  "update-fetch": /^update(?:-check|\.)/,
  "daemon.try": /^(?:cluster\.upgrade|update\.)/,
  "service.restart": /^(?:cluster|config|update)\./,
  "disk.restart": /^(?:cluster|config|update)\./,
  // The relay only mirrors the job of the member that has the backup target.
  "backup.relay": /^backup\.(?!relay)/,
};

/** Leaves one job for each piece of work. A rollout has a line of its own. */
export function withoutSubtasks<Listed extends Pick<Job, "kind">>(
  jobs: readonly Listed[],
): readonly Listed[] {
  const isReported = (kind: string): boolean => jobs.some((other) => parentKinds[kind]?.test(other.kind));
  return jobs.filter(({ kind }) => kind !== "update.restart-daemons" && !isReported(kind));
}

/** A permit belongs to a job or to a step of a rollout, and a turn is such a step. */
export function isOwnWork({ kind }: { readonly kind?: string | undefined }): boolean {
  return kind !== "cluster.permit" && kind !== "cluster.turn";
}
