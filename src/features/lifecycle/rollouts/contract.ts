import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, logLines, name, nodeReference, refusal, type Shape, text } from "#api/contract/shape.ts";
import { action, rolloutBody, stopBody } from "./decisions.ts";

const reboot = z
  .enum(["never", "if-needed", "always"])
  .default("never")
  .describe("which hosts to reboot; `if-needed` selects those whose operating system requires it");
const systemUpdates = "install the updates of each host's operating system before its reboot";
const onlyNode = nodeReference.optional().describe("the only member to reboot (default: all members)");
const acceptDowntime = flag("continue even if the storage is unavailable while a host or a disk restarts");

export const updateRequest = z.strictObject({
  reboot,
  system_updates: flag(systemUpdates),
  accept_downtime: acceptDowntime,
});
export type UpdateRequest = Shape<typeof updateRequest>;
export const packageRequest = updateRequest.extend({
  path: z.string().min(1).max(4096).describe("the absolute path of a Debian package on this member"),
});
export const rebootRequest = z.strictObject({
  node: onlyNode,
  if_needed: flag("reboot only the hosts whose operating system requires it"),
  system_updates: flag(systemUpdates),
  accept_downtime: acceptDowntime,
});
export const automaticRequest = z.strictObject({ cause: z.enum(["window", "catch-up"]) });
export const restartRequest = z.strictObject({ rollout: rolloutBody.shape.id });

/** The result of the jobs that start a rollout. */
const rolloutStart = z.object({
  /** The ID that `rolloutStatus` shows; null if there was nothing to do. */
  rollout: z.string().nullable(),
  /** The build that the members run afterwards; null if the rollout installs no package. */
  build: z.string().nullable(),
});
export type RolloutStart = Shape<typeof rolloutStart>;

const plannedStep = z.object({
  action,
  node: name.nullable().describe("null for `restart-daemons`, which concerns all members"),
});

const rolloutPlan = z.object({
  build: z
    .string()
    .optional()
    .describe("the build that an update would install, if the cluster knows of one"),
  steps: z.array(plannedStep),
  absent: z.array(name).describe("the offline members, which install the update when they return"),
  downtime: z.array(text).describe("what would be unavailable, and for how long; requires `accept_downtime`"),
  delays: z
    .array(text)
    .optional()
    .describe("why clients would pause for longer than usual, such as for NFS 4.0"),
  warnings: z
    .array(text)
    .optional()
    .describe("about a new series of Ceph or etcd, which the update leaves pending"),
  refusal: text.nullable().describe("why the rollout would be refused"),
  refused: refusal,
});
export type RolloutPlan = Shape<typeof rolloutPlan>;

const stepStatus = plannedStep.extend({
  state: z.enum(["waiting", "running", "done", "skipped", "failed", "rolled-back", "not-run"]),
  detail: text.describe("what a running step is doing, or how a finished step ended"),
});
export type StepStatus = Shape<typeof stepStatus>;

const rollout = z.object({
  id: z.string(),
  state: z.enum(["running", "succeeded", "failed", "cancelled"]),
  cause: rolloutBody.shape.cause,
  build: z.string().nullable(),
  isUndo: z
    .boolean()
    .optional()
    .describe("true if the members return to the build that they had before an update"),
  node: name.optional().describe("the member, if the rollout reboots only one"),
  startedAt: z.string(),
  endedAt: z.string().nullable(),
  steps: z.array(stepStatus),
  absent: z.array(name),
  error: text.nullable().describe("why the rollout has stopped; a step may still be waiting for its host"),
  logLines,
  longestPauseMs: z
    .number()
    .nullable()
    .describe("the longest time for which a service did not answer the leader; clients can wait longer"),
  isPausePartial: z.boolean().describe("true if the pause could not be measured during every step"),
});
export type RolloutReport = Shape<typeof rollout>;

const rolloutStatus = z.object({
  rollout: rollout.nullable().describe("the newest rollout"),
  preparation: z
    .object({ node: name, step: text })
    .optional()
    .describe("the member that is fetching and checking the package for the next rollout"),
});
export type RolloutStatus = Shape<typeof rolloutStatus>;

export const rolloutRecord = z.strictObject({
  start: rolloutBody.optional(),
  stop: stopBody.optional(),
});

export const rolloutEndpoints = {
  rolloutStatus: {
    summary: "The progress or the result of the newest update or reboot of the cluster",
    query: z.strictObject({
      local: z.stringbool().default(false).describe("do not ask the leader what the running step is doing"),
    }),
    reply: rolloutStatus,
  },
  planRollout: {
    summary: "The steps that an update or a reboot of the cluster would take, and what they would interrupt",
    query: z.strictObject({
      update: z.stringbool().default(false).describe("plan the installation of a new release on all members"),
      path: packageRequest.shape.path.optional(),
      node: onlyNode,
      reboot,
      system_updates: z.stringbool().default(false).describe(systemUpdates),
    }),
    reply: rolloutPlan,
  },
  runUpdate: {
    summary:
      "Get the next signed release, and start to install it on one member at a time. The job ends when the rollout has started, and its result is {rollout, build}",
    body: updateRequest,
    result: rolloutStart,
  },
  rollOutPackage: {
    summary: "Like `runUpdate`, but with an unsigned package that root has put on this member",
    body: packageRequest,
    result: rolloutStart,
  },
  undoUpdate: {
    summary:
      "Start to return the members to the package that they had before an unfinished update. The job ends when the rollout has started, and its result is {rollout, build}",
    result: rolloutStart,
  },
  rebootCluster: {
    summary:
      "Start to reboot one host, or all hosts one at a time. The job ends when the rollout has started, and its result is {rollout, build}",
    body: rebootRequest,
    result: rolloutStart,
  },
  cancelRollout: {
    summary:
      "Stop the rollout after the step that has begun, or dismiss the failure of the newest rollout. The job's result is {rollout}",
    result: rolloutStart.pick({ rollout: true }),
  },
  runAutomaticUpdate: {
    summary:
      "Start an automatic update, either in the weekly window or for a member that missed an update. The leader calls this",
    body: automaticRequest,
    result: rolloutStart,
  },
  restartForRollout: {
    summary:
      "Perform the step `restart-daemons` of the running rollout. The leader calls this, and the job's result is {pauseMs}",
    body: restartRequest,
    result: z.object({ pauseMs: z.number().nullable() }),
  },
  recordRollout: {
    summary: "Record the start or the end of a rollout in the journal. Members call this on the leader",
    body: rolloutRecord,
    reply: z.object({}),
  },
} as const satisfies Record<string, Endpoint>;
