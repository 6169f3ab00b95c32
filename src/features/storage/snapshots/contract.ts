import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape, text, time, unchangedFlag } from "#api/contract/shape.ts";
import { filePath, newSnapshotName, origin, snapshotName } from "./names.ts";
import { keepText } from "./scheduling/retention.ts";
import { slowerInterval } from "./scheduling/stored-outage.ts";
import { snapshotTarget as target } from "./target.ts";

const snapshotRow = z.object({
  name: z.string(),
  created_at: time,
  origin: origin.describe("why the snapshot was taken; a policy removes only scheduled snapshots"),
  held: z
    .boolean()
    .optional()
    .describe("true if the snapshot does not expire, because many files may have changed after it"),
});
export type SnapshotRow = Shape<typeof snapshotRow>;

const policyRow = z.object({
  target: z.string(),
  keep: z.string().describe("for example 24h,7d,4w"),
  every: z.enum(["minute", "hour", "day"]).describe("how often a snapshot is taken"),
  problem: text.nullable().describe("why the schedule fails; null if no failure is known"),
  slowed_to: slowerInterval
    .optional()
    .describe("how often a snapshot is taken instead, while copies of the data are missing"),
});
export type PolicyRow = Shape<typeof policyRow>;

const waitsForCopies = z
  .boolean()
  .describe("true if Ceph frees the space only after missing copies of the data are back");
const spaceDelay = z.object({
  waits_for_copies: waitsForCopies.optional(),
  moving_percent: z
    .int()
    .optional()
    .describe("roughly how much of the space Ceph frees only after it has finished moving data"),
});
export type SpaceDelay = Shape<typeof spaceDelay>;

const snapshotList = z.object({
  target: z.string(),
  policy: policyRow.nullable(),
  snapshots: z.array(snapshotRow).describe("newest first"),
  ...spaceDelay.shape,
});
export type SnapshotList = Shape<typeof snapshotList>;

export const entryType = z.enum(["file", "directory", "symlink", "other"]);

export const fileList = z.object({
  path: z.string(),
  entries: z
    .array(z.object({ name: z.string(), type: entryType, bytes: z.number().nullable(), modified_at: time }))
    .describe("directories first"),
  truncated: z.boolean().describe("true if the directory has more than the 5000 entries that are listed"),
});
export type SnapshotFiles = Shape<typeof fileList>;
export const listedDirectory = filePath.default("");

const restoreRequest = z.strictObject({
  target,
  snapshot: snapshotName,
  path: filePath.default("").describe("the file or directory to restore (default: everything)"),
  to: filePath
    .optional()
    .describe("the new path, or the name of the new image (default: beside the original)"),
  in_place: flag("replace the current data, after taking a snapshot of it"),
  delete: z
    .boolean()
    .optional()
    .describe("with in_place, also delete the files that the snapshot lacks (default: false)"),
  repeat: z
    .boolean()
    .optional()
    .describe("with in_place, agree to repeat a restore that has already completed (default: false)"),
  discard: z
    .array(filePath)
    .max(1000)
    .optional()
    .describe(
      "if the restore does not fit otherwise, the folders whose new and changed files may be deleted without a snapshot; an empty path stands for the files outside any folder",
    ),
  until: z.iso
    .datetime()
    .optional()
    .describe("required with discard: keep the files and manual snapshots that are newer than this time"),
  confirmed: z
    .boolean()
    .optional()
    .describe(
      "with discard, agree to lose those files, and the snapshots that are newer than the restored snapshot",
    ),
});
export type RestoreRequest = Shape<typeof restoreRequest>;

/** The result of the job that restores. */
const restored = z.object({
  target: z.string(),
  snapshot: z.string(),
  /** A path, which is empty for a whole share, or POOL/NAME of an image. */
  restored_to: z.string(),
  /** The snapshot of what a restore in place has replaced. */
  safety_snapshot: z.string().nullable(),
  /** Null for an image. */
  files: z.number().nullable(),
  /** How many of `files` differed or were missing in a restore in place. The jobs of earlier versions did not store it. */
  replaced: z.number().optional(),
  /** The number of files that were deleted because the snapshot lacks them. The jobs of earlier versions did not store it. */
  deleted: z.number().optional(),
  /** The first 100 files that were left alone, because a client opened or changed them during the restore. */
  skipped: z.array(z.string()),
  skipped_count: z.number(),
  /** The files that were left out because they have lost data in the snapshot, or the image that may have lost data. */
  damaged: z.array(z.string()).optional(),
});
export type Restored = Shape<typeof restored>;

const targetSnapshots = z.object({ target, snapshots: z.array(snapshotName) });
export const purgePlan = z.object({
  removed: z.array(targetSnapshots).describe("the snapshots that are deleted"),
  spared: z
    .array(targetSnapshots)
    .describe("the snapshots that are kept, because they are held, or a restore or a backup needs them"),
  held: z.array(target).optional().describe("the targets whose held snapshots are kept"),
  ...spaceDelay.shape,
  waits_for_copies: waitsForCopies,
});
/** It is also the result of the job that purges. */
export type PurgePlan = Shape<typeof purgePlan>;

/** In a query, `target` would name the member that answers. */
const targetParams = z.strictObject({ target });

export const snapshotEndpoints = {
  snapshots: {
    summary: "The snapshots and the policy of a share, file system or image",
    params: targetParams,
    reply: snapshotList,
  },
  snapshotFiles: {
    summary: "List a directory in a snapshot of a share or file system",
    params: targetParams,
    query: z.object({ snapshot: snapshotName, path: listedDirectory }),
    reply: fileList,
  },
  createSnapshot: {
    summary: "Take a snapshot, which is kept until it is removed",
    body: z.strictObject({ target, name: newSnapshotName.optional() }),
    reply: snapshotRow,
  },
  removeSnapshot: {
    summary: "Remove a snapshot",
    body: z.strictObject({
      target,
      name: snapshotName,
      confirmed: flag("agree to lose the data that exists only in this snapshot"),
      force: flag("also remove a snapshot that belongs to a backup"),
    }),
    reply: z.object({ name: z.string(), ...spaceDelay.shape }),
  },
  releaseHolds: {
    summary: "Let the snapshots and backups expire that were held after many of a share's files had changed",
    body: z.strictObject({
      target,
      confirmed: flag("agree to lose the data that exists only in the held snapshots and backups"),
      removed: flag("release only the holds that were kept when a share with this name was removed"),
    }),
    reply: z.object({ target: z.string() }),
  },
  planSnapshotPurge: {
    summary: "List the snapshots that a purge of the whole cluster would delete, without changing anything",
    reply: purgePlan,
  },
  purgeSnapshots: {
    summary:
      "Delete snapshots to free their space, also in a full cluster; the job's result: {removed, spared, waits_for_copies}",
    body: z.strictObject({
      targets: z
        .array(target)
        .max(1000)
        .default([])
        .describe(
          "without targets, nothing is deleted, and the error lists those whose pools have data in snapshots",
        ),
      confirmed: flag("agree to lose the data that exists only in these snapshots"),
    }),
    result: purgePlan,
  },
  restoreSnapshot: {
    summary:
      "Restore files or an image from a snapshot; the job's result: {target, snapshot, restored_to, safety_snapshot, files, replaced, deleted, skipped, skipped_count}",
    body: restoreRequest,
    result: restored,
  },
  snapshotPolicies: {
    summary: "The snapshot policies, and whether their schedules work",
    reply: z.array(policyRow),
  },
  setSnapshotPolicy: {
    summary: "Take snapshots on a schedule, and remove the scheduled snapshots that the policy does not keep",
    body: z.strictObject({
      target,
      keep: keepText.describe(
        "how many snapshots to keep; for example, 24h,7d keeps 24 hourly and 7 daily snapshots. The units are min, h, d, w and mo",
      ),
      confirmed: flag("agree that the policy removes existing snapshots"),
    }),
    reply: policyRow.extend({ unchanged: unchangedFlag }),
  },
  removeSnapshotPolicy: {
    summary: "Remove a snapshot policy, which ends its schedule; the existing snapshots are kept",
    body: z.strictObject({ target }),
    reply: z.object({ target: z.string() }),
  },
} as const satisfies Record<string, Endpoint>;
