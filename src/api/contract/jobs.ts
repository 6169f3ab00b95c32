import { z } from "zod";
import { longestWaitSeconds } from "../route.ts";
import type { Endpoint } from "./endpoint.ts";
import { json, ownAdvice, type Shape, text, time } from "./shape.ts";

/** One long operation: recorded at each step, resumed after a crash. */
export const job = z
  .object({
    id: z.string(),
    kind: z.string(),
    state: z.enum(["running", "success", "failure"]),
    progress: z.number().min(0).max(100).describe("percent"),
    step: text.describe("the current step"),
    stepCode: z
      .string()
      .optional()
      .describe(
        "set if programs act on the step: `awaits-turn` while other daemons are being restarted first",
      ),
    result: (json as z.ZodType).describe(
      "the result, whose form depends on the kind of job; null until the job has succeeded",
    ),
    error: z
      .object({
        code: z.string(),
        message: z.string(),
        ...ownAdvice,
        data: z
          .record(z.string(), z.unknown())
          .optional()
          .describe(
            "the details of DATA_LOSS_UNCONFIRMED and SHARE_EXPOSED; for other errors, the request's wrong `field`, the output that is `quoted` in the message, `logLines`, and the `unit` whose log has the cause",
          ),
      })
      .nullable(),
    createdAt: time,
    updatedAt: time,
  })
  .meta({ id: "Job" });
export interface Job<Result = unknown> extends Shape<typeof job> {
  readonly result: Result | null;
}
export interface SucceededJob<Result> extends Job<Result> {
  readonly result: Result;
}

/** These jobs name users' files in their steps, results and errors. */
export const kindsThatNameFiles = [
  "snapshot.restore",
  "backup.restore",
  "backup.find",
  "backup.relay",
  "share.import",
  "share.repair",
  "share.empty-bin",
  "smb.find-changes",
  "fs.recover",
  "data.give-up",
];

const jobLog = z.object({
  logs: z.array(
    z.object({
      node: z.string(),
      name: z.string().describe("`microcephd`, or the name of another daemon's log"),
      lines: z.array(z.object({ at: time.nullable(), text: z.string() })),
    }),
  ),
  missing: z.array(z.string()).describe("the members whose logs could not be read"),
});
export type JobLog = Shape<typeof jobLog>;

const jobParams = z.strictObject({ id: z.string().min(1).max(128) });
const jobWaitQuery = z.strictObject({
  timeout: z.coerce.number<number>().min(0).max(longestWaitSeconds).default(30).describe("seconds"),
});

export const jobEndpoints = {
  jobs: {
    summary: "Jobs of this node, oldest first",
    reply: z.array(job),
  },
  job: {
    summary: "One job",
    params: jobParams,
    reply: job,
  },
  jobLog: {
    summary: "What the members have logged during the last ten minutes of a job, without secrets",
    params: jobParams,
    reply: jobLog,
  },
  cancelJob: {
    summary:
      "Cancel a removal, upgrade or rolling restart at the next safe point; the job then fails with CANCELLED. For a job of an offline member, end its permits. For a job that has failed, dismiss its incident",
    params: jobParams,
    body: z.strictObject({}),
    reply: job,
  },
  waitForJob: {
    summary: "Wait until the job ends or the timeout expires, then return the job",
    params: jobParams,
    query: jobWaitQuery,
    reply: job,
  },
} as const satisfies Record<string, Endpoint>;
