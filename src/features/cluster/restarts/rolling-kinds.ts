import type { Job } from "#api/contract/jobs.ts";

/** The kinds of jobs that restart daemons one at a time. Only one such job runs in a cluster. */
export const rollingKinds = {
  upgrade: "cluster.upgrade",
  update: "update.restart-daemons",
  restart: "cluster.restart",
  keys: "cluster.rotate-keys",
  config: "config.change",
  encryption: "cluster.encryption",
  networks: "cluster.networks",
  move: "cluster.move-in",
} as const;
const rollingJobs: readonly string[] = Object.values(rollingKinds);

export function isRollingRestart({ kind, state }: Pick<Job, "kind" | "state">): boolean {
  return rollingJobs.includes(kind) && state === "running";
}
