import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape, time, unchangedFlag } from "#api/contract/shape.ts";
import { fileList, listedDirectory } from "#features/storage/snapshots/contract.ts";
import { keepRule } from "./saving/keep-rule.ts";

export const targetName = z
  .string()
  .regex(
    /^[a-z][a-z0-9-]{0,31}$/,
    "must be at most 32 lowercase letters, digits or '-', starting with a letter",
  );

const sourceRule = "must be share:NAME, fs:NAME, image:POOL/NAME or bucket:NAME";
const sourcePattern = /^(?:(?:share|fs|bucket):[^\p{Cc}]+|image:[^\p{Cc}]*(?:\/[^\p{Cc}]+|\*)|cluster)$/u;
const sourceName = z.string().max(600).regex(sourcePattern, sourceRule);
const restoredName = z
  .string()
  .max(600)
  .regex(
    new RegExp(`${sourcePattern.source}|^(?:s3-)?user:[^\\p{Cc}]+$`, "u"),
    "must be share:NAME, fs:NAME, image:POOL/NAME, bucket:NAME, user:NAME or s3-user:NAME",
  );
const backupId = z.string().regex(/^[0-9a-f]{8}$/, "must be an ID that `microceph backup list` shows");
const oneLine = z.string().regex(/^[^\p{Cc}\p{Cs}]+$/u, "must not be empty or contain control characters");
const interval = z.int().min(60, "must be at least one minute").max(31_622_400, "must be at most one year");

export const layout = z.enum(["single", "parts"], "must be parts or single");
export type Layout = z.output<typeof layout>;

export const backupPlan = z.object({
  every_seconds: interval
    .nullable()
    .describe("time between two backups; null if backups run only on request"),
  at: z
    .string()
    .regex(/^(?:[01]\d|2[0-3]):[0-5]\d$/, "must be a time of day such as 02:00")
    .describe("time of day at which a backup starts, in the time zone of the member that runs the backups"),
  keep: z.string().max(60).regex(keepRule.pattern, keepRule.text),
  limit_bytes: z.int().min(1024, "must be at least 1 KiB").nullable().describe("bytes per second"),
  exclude: z.array(sourceName).max(100).describe("sources that are left out; a trailing * is a wildcard"),
  verify_every_seconds: interval
    .nullable()
    .describe("time between two integrity checks; null if checks run only on request"),
  layout: layout
    .optional()
    .describe(
      "how images and buckets are stored: as many parts, of which a backup reads only the changed ones, or each as a single file (the default if the field is absent)",
    ),
});
export type BackupPlan = Shape<typeof backupPlan>;

const planChange = z.strictObject({
  ...backupPlan.partial().shape,
  confirmed: z
    .boolean()
    .optional()
    .describe("apply a shorter `keep`, from this request or an earlier one, now instead of after seven days"),
});
export type PlanChange = Shape<typeof planChange>;

export const fault = z.object({
  kind: z.string().describe("the cause of the error, such as offline, key-refused, host-key or full"),
  key: z.string().optional().describe("the refused public key, or the fingerprint of the new host key"),
});
export type Fault = Shape<typeof fault>;

export const sftpServer = z.object({
  path: z.string().nullable().describe("the repository's full path on the server; null if it is unknown"),
  public_key: z.string().describe("the SSH key with which the cluster signs in"),
});
export type SftpServer = Shape<typeof sftpServer>;

export const outcome = z.object({ at: time, error: z.string().nullable(), fault: fault.exactOptional() });
export const operation = z.enum(["backup", "verify"]);
export type Operation = z.output<typeof operation>;

export const operationProgress = z.object({
  at: time.describe("when the operation last advanced; it is updated every few minutes"),
  step: z.string(),
});

export const passphraseState = z
  .enum(["shared", "separate", "old"])
  .describe(
    "old: the disk has not received the new passphrase yet; separate: the target's disks were added with different passphrases",
  );
const targetDisk = z.object({
  id: z.string(),
  url: z.string(),
  in_use: z.boolean().describe("true for the disk that the target's other fields describe"),
  last_success_at: time.nullable().describe("when the last complete backup to this disk began"),
  error: z.string().nullable().describe("the disk's known damage, or else why its last backup failed"),
  passphrase: passphraseState,
});
export type TargetDisk = Shape<typeof targetDisk>;

const backupTarget = z.object({
  name: z.string(),
  url: z.string(),
  kind: z.enum(["directory", "sftp", "s3"]),
  node: z.string().describe("the member that runs the backups"),
  plan: backupPlan,
  utc_offset_minutes: z.int().optional().describe("how far the time zone of `plan.at` is ahead of UTC now"),
  grace: z
    .object({ keep: z.string(), until: time })
    .optional()
    .describe("the longer rule that still applies, because a shorter `plan.keep` has not been confirmed"),
  running: z
    .object({
      operation,
      node: z.string(),
      job: z.string(),
      since: time,
      progress: operationProgress.optional(),
    })
    .nullable(),
  node_offline: z
    .boolean()
    .optional()
    .describe("true if the member that runs the backups is offline, so that no operation can run"),
  next_backup_at: time.nullable(),
  last_backup: outcome.nullable().describe("the last attempt"),
  last_success_at: time.nullable().describe("when the last complete backup began"),
  last_verify: outcome.nullable(),
  warning: z
    .object({ error: z.string(), fault: fault.exactOptional() })
    .optional()
    .describe("why the next backup would fail, or why old backups cannot be deleted"),
  sftp: sftpServer.optional(),
  disks: z.array(targetDisk).optional().describe("the disks that take turns, if there are several"),
});
export type BackupTarget = Shape<typeof backupTarget>;

const changedTarget = backupTarget.extend({
  shortened: z
    .object({
      from: z.string().describe("the rule that applied before"),
      expiring: z
        .array(time)
        .nullable()
        .describe(
          "when each backup began that the new rule would delete today, newest first; null if the backups could not be listed",
        ),
    })
    .optional()
    .describe("present if the request has set or confirmed a shorter `keep`"),
  unchanged: unchangedFlag,
});
export type ChangedTarget = Shape<typeof changedTarget>;

export const credentials = z.object({
  passphrase: oneLine.max(1024),
  access_key: oneLine.max(256).optional().describe("for S3"),
  secret_key: oneLine.max(256).optional().describe("for S3"),
  region: oneLine.max(64).optional().describe("for S3"),
  ssh_key: z
    .string()
    .max(16_384)
    .optional()
    .describe("for SFTP: a private key that has no passphrase (default: the cluster's own key)"),
});
export type Credentials = Shape<typeof credentials>;
const repositoryFields = {
  url: oneLine
    .max(1024)
    .describe("/DIRECTORY of this member, sftp:USER@HOST:/PATH or s3:https://HOST/BUCKET"),
  ...credentials.shape,
};

const backupDisk = z.object({
  id: z.string().describe("identifies the disk together with its present contents"),
  path: z.string().describe("the most stable path of the disk"),
  device: z.string().describe("kernel name, for example /dev/sda"),
  model: z.string(),
  size_bytes: z.int(),
  type: z.string().describe("the disk's bus, such as usb or sata"),
  contents: z.string().nullable().describe("completes the sentence 'The disk …'; null if the disk is empty"),
  mountable: z.boolean().describe("true if the disk can hold backups without being formatted"),
  erasable: z.boolean().describe("false if the disk is in use for backups"),
  url: z.string().optional().describe("the URL of the backups on the disk, if a target uses the disk"),
});
export type BackupDisk = Shape<typeof backupDisk>;

const backupDiskRequest = z.strictObject({
  name: targetName,
  path: oneLine.max(1024).startsWith("/").describe("a whole disk of this member"),
  passphrase: credentials.shape.passphrase,
  wipe: flag("format a disk that is not empty, without overwriting its old data; requires disk_id"),
  disk_id: z.string().max(64).optional().describe("the disk's `id`, which confirms the erasure of that disk"),
});
export type BackupDiskRequest = Shape<typeof backupDiskRequest>;

export const restoreSelection = z.object({
  id: backupId.optional().describe("the backup (default: the newest, or the newest that has `path`)"),
  sources: z
    .array(restoredName)
    .max(100)
    .default([])
    .describe("the sources to restore (default: everything that is missing from the cluster)"),
  path: oneLine
    .max(4096)
    .optional()
    .describe("restore only this file or directory of a share or file system, or this object of a bucket"),
  as: oneLine
    .max(255)
    .optional()
    .describe("restore the source under this new name; requires exactly one source"),
  confirmed: z
    .boolean()
    .optional()
    .describe(
      "also restore another cluster's alert channels, web page accounts, snapshot policies and backup target; required, as true or false, if a restore without `sources` finds such settings",
    ),
});
export type RestoreSelection = Shape<typeof restoreSelection>;

const backupRow = z.object({
  id: z.string(),
  at: time.describe("when the backup began"),
  cluster: z.string(),
  own: z.boolean().describe("false if another cluster made the backup"),
  complete: z.boolean().describe("false if a source could not be backed up"),
  held: z
    .array(z.object({ source: z.string(), before: time }))
    .optional()
    .describe(
      "the sources whose copies in this backup do not expire, because many files changed after the time `before`",
    ),
});
export type BackupRow = Shape<typeof backupRow>;

export const sourceFailure = z.object({
  source: z.string(),
  error: z.string(),
  names_files: z.literal(true).optional().describe("set if the error names users' files"),
});
export type SourceFailure = z.output<typeof sourceFailure>;

export const unreadableFile = z.object({
  path: z.string().describe("a file or directory, relative to the source"),
  error: z.string(),
  backup: z.string().exactOptional().describe("the last backup from before the error; it is not deleted"),
});

const storedCopy = z.object({
  source: z.string(),
  at: time.describe(
    "when the data was read; this is the time of an earlier backup if the source could not be backed up or no longer existed",
  ),
  bytes: z.number(),
  removed: z.boolean().describe("true if the source had been deleted or excluded before this backup"),
  snapshot: z
    .string()
    .describe("restic's ID of the data, which also serves as the ID of a backup with only this copy"),
  unreadable: z.array(unreadableFile).optional().describe("what this copy of the source lacks"),
});

const backupContents = backupRow.pick({ id: true, at: true, cluster: true }).extend({
  sources: z.array(storedCopy),
  earlier: z.array(storedCopy).optional().describe("the last copies of earlier sources with the same names"),
  failures: z.array(sourceFailure),
});
export type BackupContents = Shape<typeof backupContents>;

export const shareProtection = z.object({
  share: z.string(),
  protected_at: time.nullable(),
  incomplete: z
    .object({ at: time, unreadable: z.int() })
    .optional()
    .describe("the newest backup of the share, if that backup lacks files that could not be read"),
});
export type ShareProtection = Shape<typeof shareProtection>;

const backupResult = z.object({
  id: z.string(),
  sources: z.number(),
  bytes: z.number(),
  added_bytes: z.number(),
  /** When the backup began, if this job has only completed an earlier attempt. */
  continued_from: z.string().optional(),
  /** Sentences that say what the backup does not contain. The jobs of earlier versions lack them. */
  omissions: z.array(z.string()).optional(),
});
export type BackupResult = Shape<typeof backupResult>;
const verifyResult = z.object({
  id: z.string(),
  samples: z.number(),
  /** The part of the stored data that was read: `all`, or a fraction such as `1/10`. */
  read: z.string(),
});
export type VerifyResult = Shape<typeof verifyResult>;
const passphraseResult = z.object({
  /** The IDs of the repository's keys that the cluster does not use. */
  other_keys: z.array(z.string()),
  /** The IDs of the target's disks that still need their old passphrase. */
  pending_disks: z.array(z.string()).optional(),
});
export type PassphraseResult = Shape<typeof passphraseResult>;
const restoreResult = z.object({
  id: z.string(),
  at: z.string(),
  /** Sentences that say what the restored sources lack. The jobs of earlier versions lack them. */
  omissions: z.array(z.string()).optional(),
  /** `at` is when the data was read. Users and settings have no such time. */
  restored: z.array(z.object({ source: z.string(), to: z.string(), at: z.string().optional() })),
  skipped: z.array(
    z.object({
      source: z.string(),
      reason: z.string(),
      /** True if the source would have overwritten something. The jobs of earlier versions lack it. */
      exists: z.boolean().optional(),
    }),
  ),
  /** Who has got access through the restored users, shares and directories. The jobs of earlier versions lack it. */
  access: z.array(z.object({ source: z.string(), text: z.string() })).optional(),
  is_incomplete: z
    .literal(true)
    .optional()
    .describe(
      "set if a source that the request names was skipped, or a restored copy lacks unreadable files",
    ),
});
export type RestoreResult = Shape<typeof restoreResult>;

export const fileSearch = z.strictObject({
  text: oneLine
    .max(255)
    .regex(/[^\s*/\\]/, "must contain a part of a name")
    .describe(
      "words that the path contains, of which at least one is in the name; case and accents are ignored",
    ),
  source: sourceName
    .regex(/^(?:share:.+|fs:[^*]+)$/, "must be share:NAME or fs:NAME")
    .default("share:*")
    .describe("share:NAME, in which a trailing * is a wildcard, or fs:NAME"),
  from: targetName.optional().describe("search this backup target (default: the recycle bins and snapshots)"),
});
export type FileSearch = Shape<typeof fileSearch>;

const fileVersion = z.object({
  source: z.string(),
  path: z.string(),
  bytes: z.number().nullable().describe("null for a directory"),
  modified_at: time,
  copy: z
    .object({
      id: z.string().describe("the name of the snapshot, or the ID of the backup or of its copy"),
      at: time,
      target: z.string().optional().describe("the backup target; absent for a snapshot"),
      former: z
        .boolean()
        .optional()
        .describe("true for a deleted or excluded source, or another cluster's source"),
      renamed_to: z
        .string()
        .optional()
        .describe("the present name of a share that was renamed after this backup, as share:NAME"),
    })
    .nullable()
    .describe(
      "the newest snapshot or backup that has this version; null for the recycle bin, and for the files of a removed share",
    ),
  kept_in: z
    .string()
    .optional()
    .describe("only for a removed or mirrored share: the file system that keeps its files"),
  mirrored_from: z
    .string()
    .optional()
    .describe("only for a mirrored copy of a share: the site that sends it"),
});
export type FileVersion = Shape<typeof fileVersion>;
const foundFiles = z.object({
  versions: z.array(fileVersion),
  unsearched: z.array(z.string()).describe("sentences that name what was not searched, and why"),
});
export type FoundFiles = Shape<typeof foundFiles>;

const targetParams = z.strictObject({ name: targetName });
const origin = z
  .enum(["user", "member", "schedule"])
  .default("user")
  .describe("set by a member that forwards the request, so that the request is never forwarded twice");
export type Origin = z.output<typeof origin>;

const passphraseProof = z.strictObject({
  passphrase: credentials.shape.passphrase
    .optional()
    .describe("your own copy of the passphrase; required if the cluster's last copy would be deleted"),
  confirmed: z
    .boolean()
    .optional()
    .describe("proceed without the passphrase, although nobody may be able to read the backups afterwards"),
});
export type PassphraseProof = Shape<typeof passphraseProof>;

export const dataBackupEndpoints = {
  backupTargets: {
    summary: "The backup targets, with their plans and last results",
    reply: z.array(backupTarget),
  },
  addBackupTarget: {
    summary: "Add a backup target, and create a repository if the location has none",
    body: z.strictObject({ name: targetName, ...repositoryFields }),
    reply: backupTarget.extend({
      created: z.boolean().describe("false if the repository existed"),
      unchanged: unchangedFlag,
    }),
  },
  backupDisks: {
    summary: "The disks of this member that can become a backup target",
    query: z.object({
      path: backupDiskRequest.shape.path
        .optional()
        .describe("list only this disk, or fail with the reason why it cannot be used"),
    }),
    reply: z.array(backupDisk),
  },
  addBackupDisk: {
    summary:
      "Mount a disk and add it as a backup target; an empty disk is formatted first. The job's result: the target, and {created}",
    body: backupDiskRequest,
    result: backupTarget.extend({ created: z.boolean() }),
  },
  createBackupKey: {
    summary:
      "Return the public half of the cluster's SSH key for SFTP servers, and create the key if there is none",
    reply: z.object({ public_key: z.string() }),
  },
  removeBackupTarget: {
    summary: "Stop using a backup target and delete its credentials; the backups are kept",
    params: targetParams,
    body: passphraseProof,
    reply: z.object({ name: z.string() }),
  },
  removeBackupDisk: {
    summary: "Stop using one disk of a backup target and delete its stored passphrase; the backups are kept",
    params: targetParams.extend({
      disk: z.string().regex(/^[0-9a-f]{12}$/, "must be an ID that `microceph backup target show` lists"),
    }),
    body: passphraseProof,
    reply: z.object({ name: z.string(), disk: z.string() }),
  },
  setBackupPlan: {
    summary: "Change the plan of a backup target; omitted fields are unchanged",
    params: targetParams,
    body: planChange,
    reply: changedTarget,
  },
  setBackupPassphrase: {
    summary:
      "Replace the passphrase of a backup target's repository; the job's result: {other_keys, pending_disks}",
    params: targetParams,
    body: z.strictObject({ passphrase: credentials.shape.passphrase, origin }),
    result: passphraseResult,
  },
  setBackupCredentials: {
    summary:
      "Replace the keys for a backup server, or accept its new SSH host key; the job's result: {name, changed}",
    params: targetParams,
    body: z.strictObject({
      ...credentials.omit({ passphrase: true }).shape,
      host_key: z
        .string()
        .regex(/^SHA256:[\w+/]{43}$/, "must be a fingerprint that begins with SHA256:")
        .optional()
        .describe(
          "for SFTP: the fingerprint of the server's new host key; the cluster's own key is then kept",
        ),
      origin,
    }),
    result: z.object({ name: z.string(), changed: z.boolean() }),
  },
  testBackupPassphrase: {
    summary: "Compare a passphrase with the one that the cluster uses for a backup target",
    params: targetParams,
    body: z.strictObject({ passphrase: credentials.shape.passphrase }),
    reply: z.object({
      other_disks: z.array(z.string()).describe("the target's disks that need another passphrase"),
    }),
  },
  runBackup: {
    summary: "Back up to a target now; the job's result: {id, sources, bytes, added_bytes, omissions}",
    params: targetParams,
    body: z.strictObject({ origin }),
    result: backupResult,
  },
  verifyBackup: {
    summary:
      "Check the integrity of a backup target, and test-restore samples; the job's result: {id, samples, read}",
    params: targetParams,
    body: z.strictObject({ all: flag("read all stored data instead of a part"), origin }),
    result: verifyResult,
  },
  forgetBackupSources: {
    summary:
      "Delete every copy of deleted or excluded sources from a backup target; the job's result: {forgotten}",
    params: targetParams,
    body: z.strictObject({
      sources: z.array(sourceName).min(1).max(100).describe("a trailing * is a wildcard"),
      confirmed: flag("delete the copies; otherwise the job fails with a list of them"),
      origin,
    }),
    result: z.object({
      forgotten: z.array(storedCopy.pick({ source: true, at: true, bytes: true })),
      other_disks: z.array(z.string()).optional().describe("the disks that keep their copies"),
    }),
  },
  backups: {
    summary: "The backups in a backup target, newest first",
    params: targetParams,
    reply: z.array(backupRow),
  },
  backupContents: {
    summary: "What one backup contains",
    params: targetParams.extend({ id: backupId }),
    reply: backupContents,
  },
  backupFiles: {
    summary: "List a directory in the backup of a share or file system",
    params: targetParams,
    query: z.object({
      snapshot: backupId.describe("the source's `snapshot` in the contents of a backup"),
      path: listedDirectory,
    }),
    reply: fileList,
  },
  findFiles: {
    summary:
      "Search the recycle bins and snapshots, or one backup target, by a part of a file's name; the job's result: {versions, unsearched}",
    body: fileSearch.extend({ origin }),
    result: foundFiles,
  },
  restoreBackup: {
    summary:
      "Restore from a backup target without overwriting anything; the job's result: {id, at, omissions, restored, skipped, access}",
    params: targetParams,
    body: z.strictObject({ ...restoreSelection.shape, origin }),
    result: restoreResult,
  },
  restoreRepository: {
    summary:
      "Restore from a repository that has not been added as a backup target; the job's result: {id, at, omissions, restored, skipped, access}",
    body: z.strictObject({ ...repositoryFields, ...restoreSelection.shape }),
    result: restoreResult,
  },
} as const satisfies Record<string, Endpoint>;
