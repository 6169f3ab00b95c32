import { z } from "zod";
import type { Endpoint } from "../../../api/contract/endpoint.ts";
import { flag, type Shape } from "../../../api/contract/shape.ts";
import { shareName } from "../../storage/share-volumes/names.ts";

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
  checksum: flag(
    "also read and compare both copies of the files whose size and time have not changed since an earlier import",
  ),
  // It has no default, because an earlier version refuses a request with this key.
  move_deleted: z
    .boolean()
    .optional()
    .describe(
      "move aside the imported files that the source has deleted, unless they were changed in the share",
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
} as const satisfies Record<string, Endpoint>;
