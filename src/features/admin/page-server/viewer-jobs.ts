import { job as jobSchema } from "../../../api/contract/jobs.ts";
import type { PageCall } from "./page-calls.ts";

const jobCalls: readonly PageCall[] = ["jobs", "job", "waitForJob"];
const fileKinds = ["snapshot.restore", "backup.restore", "backup.relay", "share.import"];

/** A restore or an import names users' files in its step, its result and its error. A viewer learns only its state and progress. */
export function withoutFileNames(call: PageCall, reply: unknown): unknown {
  if (!jobCalls.includes(call)) return reply;
  return Array.isArray(reply) ? reply.map(redacted) : redacted(reply);
}

function redacted(reply: unknown): unknown {
  const job = jobSchema.safeParse(reply).data;
  if (job === undefined || !fileKinds.includes(job.kind)) return reply;
  const error = job.error && { code: job.error.code, message: "an administrator can see the reason" };
  return { ...job, step: "working", result: null, error };
}
