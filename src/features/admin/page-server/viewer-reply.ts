// Removes the names of users' files and the lines of logs from the replies to a viewer.
import { job as jobSchema, kindsThatNameFiles } from "#api/contract/jobs.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { withoutNames } from "#features/monitoring/incidents/incident-text.ts";
import { withoutLongPathFolder } from "#features/protection/backup/saving/long-paths.ts";
import type { Condition } from "#health/condition.ts";
import { withoutLogQuotes } from "#health/log-quote.ts";
import type { PageCall } from "./page-calls.ts";

const massChange = "SHARE_MASS_CHANGE";
const jobCalls: readonly PageCall[] = ["jobs", "job", "waitForJob"];

export function forViewer(call: PageCall, reply: unknown): unknown {
  const shown = !jobCalls.includes(call)
    ? reply
    : Array.isArray(reply)
      ? reply.map(redacted)
      : redacted(reply);
  // Several replies contain incidents, at different depths.
  return JSON.parse(JSON.stringify(shown ?? null), (key, value) => {
    // The reason of a failure in the history can quote a file name or a program's output.
    if (key === "logLines" || (call === "activity" && key === "reason")) return undefined;
    if (typeof value === "string") return withoutLongPathFolder(withoutLogQuotes(value));
    if (value?.code === massChange && value.severity) return withoutFolders(value);
    return value?.names_files && value.action ? withoutNames(value) : value;
  });
}

/** Alerts must name the folders of a mass change, so its incident lacks `names_files`. */
function withoutFolders(report: Incident | Pick<Condition, "code" | "severity" | "text">): unknown {
  const title = "Many files of a share were rewritten or deleted.";
  if ("text" in report) return { code: report.code, severity: report.severity, text: title, remedy: null };
  return withoutNames({ ...report, title, plain: { ...report.plain, title }, names_files: true });
}

/** The error of any job can quote a program's output. */
function redacted(reply: unknown): unknown {
  const job = jobSchema.parse(reply);
  const error = job.error && { code: job.error.code, message: "an administrator can see the reason" };
  return { ...job, step: kindsThatNameFiles.includes(job.kind) ? "working" : job.step, result: null, error };
}
