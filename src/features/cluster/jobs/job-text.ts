import type { Job, JobLog } from "#api/contract/jobs.ts";
import type { MaintenanceReport } from "#features/cluster/maintenance/contract.ts";

/** As in MicroCeph, a refused disk or maintenance is a job that succeeds, with the refusal in its result. */
export function refusalOf({ kind, result }: Pick<Job, "kind" | "result">): string | undefined {
  if (kind !== "disk.add" && kind !== "cluster.maintenance") return undefined;
  const {
    report = [],
    steps = [],
    done,
  } = (result ?? {}) as Partial<MaintenanceReport & { report: { error: string }[] }>;
  const failed = [...report, ...(done ? [] : steps)].find(({ error }) => error !== "");
  return failed && `refused: ${failed.error}`;
}

export function logTitle({ node, name }: JobLog["logs"][number]): string {
  return name === "microcephd" ? `Log of ${node}` : `The present end of a log on ${node} (${name})`;
}

/** What the reader must know about the lines that are not shown. */
export function logNotes({ logs, missing }: JobLog): string[] {
  return [
    ...(logs.length === 0 ? ["The recent logs have no line from the time of this job."] : []),
    ...(missing.length > 0 ? [`The logs of ${missing.join(", ")} could not be read.`] : []),
  ];
}
