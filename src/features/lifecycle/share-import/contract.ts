import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape } from "#api/contract/shape.ts";
import { shareName } from "#features/storage/share-volumes/names.ts";

const folder = z
  .string()
  .max(2048)
  .regex(/^[^\p{Cc}\p{Cs}]*$/u, "must not contain control characters")
  .refine((path) => !path.split(/[/\\]/).includes(".."), 'must not contain ".."')
  .default("");

const importRequest = z.strictObject({
  from: z
    .string()
    .min(1)
    .max(2048)
    .describe("a directory or a disk of this member, `smb://USER@HOST/SHARE`, or `ssh://USER@HOST/PATH`"),
  folder: folder.describe("import only this folder of the source"),
  to: folder.describe("the folder in the share that receives the files (default: the top of the share)"),
  user: z.string().min(1).max(256).optional().describe("the user on the server, unless `from` names one"),
  password: z.string().max(1024).optional(),
  ssh_key: z.string().max(16_384).optional().describe("a private key without a passphrase"),
  checksum: z
    .boolean()
    .optional()
    .describe(
      "also read and compare both copies of the files whose size and time have not changed since an earlier import (default: true, unless this continues an interrupted import that did not compare)",
    ),
  move_deleted: z
    .boolean()
    .optional()
    .describe(
      "move aside the imported files that the source has deleted, unless they were changed in the share",
    ),
  continues: z
    .string()
    .max(64)
    .optional()
    .describe("the ID of one of the plan's `earlier` imports, whose files count as this source's"),
  keep_folders: z
    .boolean()
    .optional()
    .describe(
      "with `move_deleted`, keep the folders that the source lacks, because a disk may not be mounted",
    ),
  consent: flag("copy the files; without it, the job only makes a plan"),
});
export type ImportRequest = Shape<typeof importRequest>;

const amount = z.object({ files: z.int(), bytes: z.number() });
const examples = z.array(z.object({ path: z.string(), reason: z.string() }));
const differences = z.object({
  /** The files that were changed only in the share, which therefore lacks the source's version. */
  edited: z.int(),
  /** The imported files that the source does not show, but may still have. They stay. */
  unseen: z.int(),
  /** The databases that have a journal at the source. */
  in_use: z.int(),
  /** The files that get a numbered name, because a different imported file has theirs. */
  kept_both: z.int(),
  /** The imported files that are gone from the source, and stay. */
  gone: z.int(),
  /** The imported files and empty folders that are gone from the source, and move aside. */
  moved: z.int(),
  examples,
});
export type ImportDifferences = Shape<typeof differences>;

const omissions = {
  /** The files and folders that get another name, because clients could not open theirs. */
  renamed: z.int(),
  /** Symbolic links, special files, and the internal folders of the other system. */
  skipped: z.int(),
  /** The users' files and folders that do not arrive. */
  missing: z.int(),
  examples,
  /** Absent if an earlier version has run the job. */
  differences: differences.optional(),
};

export const importPlan = z.object({
  new: amount,
  /** The files that an earlier run has imported, and that have changed at the source since then. */
  changed: amount,
  unchanged: amount,
  /** The files that are compared with a file of the same name in the share. */
  unknown: amount,
  /** The number of new folders. */
  folders: z.int(),
  /** The imports from other sources that have files with this source's names. `equal` counts the unchanged files. */
  earlier: z
    .array(z.object({ id: z.string(), origin: z.string().nullable(), files: z.int(), equal: z.int() }))
    .optional(),
  /** Whole folders that move aside, although the source may only lack the disk that was mounted there. */
  vanished: z.object({ count: z.int(), examples: z.array(z.string()) }).optional(),
  /** True if the last import from this source has not completed. */
  is_unfinished: z.boolean().optional(),
  /** The users who can open the share by SMB. */
  readers: z.array(z.string()).optional(),
  ...omissions,
});
export type ImportPlan = Shape<typeof importPlan>;

export const importOutcome = amount.extend({
  unchanged: z.int(),
  /** How many of the unchanged files were read on both sides. */
  compared: z.int().optional(),
  ...omissions,
  /** The name of the file in the destination that lists every renamed, omitted or differing entry. */
  report: z.string().nullable(),
  /** The name of the folder at the top of the share that keeps the replaced and moved files. */
  replaced: z.string().nullable(),
});
export type ImportOutcome = Shape<typeof importOutcome>;

const importResult = z.object({
  plan: importPlan,
  /** Null if only a plan was requested. */
  outcome: importOutcome.nullable(),
});
export type ImportResult = Shape<typeof importResult>;

export const importEndpoints = {
  importShare: {
    summary:
      "Copy files into a share from a directory, a disk or a server. A repeated import copies only the changes. The job's result is {plan, outcome}",
    params: z.strictObject({ name: shareName }),
    body: importRequest,
    result: importResult,
  },
  failedImport: {
    summary:
      "The request that repeats this node's last failed import into a share, without its password or key",
    params: z.strictObject({ name: shareName }),
    reply: importRequest.omit({ password: true, ssh_key: true, consent: true }),
  },
} as const satisfies Record<string, Endpoint>;
