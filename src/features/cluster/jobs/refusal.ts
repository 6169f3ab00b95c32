import type { Job } from "../../../api/contract/jobs.ts";
import type { MaintenanceReport } from "../maintenance/contract.ts";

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
