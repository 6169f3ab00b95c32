import type { JobLog } from "#api/contract/jobs.ts";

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
