import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape, text, unchangedFlag } from "#api/contract/shape.ts";
import { newPoolName, removal } from "#features/storage/pools/contract.ts";
import { storageFields, storageSummary } from "#features/storage/pools/storage-contract.ts";

/** What Ceph takes as the name of a subvolume group; it keeps those that begin with `_` for itself. */
const folderName = {
  pattern: /^[A-Za-z0-9][\w.-]{0,62}$/,
  rule: "the name must have at most 63 letters (A to Z), digits, '.', '_' and '-', and begin with a letter or digit",
} as const;

const fileSystemName = z.string().min(1).max(200);

const fileSystemRow = z.object({
  name: fileSystemName,
  metadata_pool: z.string(),
  data_pools: z
    .array(z.string())
    .describe(
      "the data pools; new files are stored in the first pool, unless a file layout specifies another pool",
    ),
  active: z.array(text).describe("the metadata servers that currently serve the file system"),
  standby: z.int().describe("number of standby metadata servers, shared by all file systems"),
  bytes: z.number().nullable().describe("stored data before replication; null if no manager has reported it"),
});
export type FileSystemRow = Shape<typeof fileSystemRow>;
const createdFileSystem = fileSystemRow.extend({ storage: storageSummary.optional() });
export type CreatedFileSystem = Shape<typeof createdFileSystem>;

export const fileSystemRequest = z.strictObject({
  name: newPoolName.max(48),
  size: z
    .int()
    .min(1)
    .max(10)
    .optional()
    .describe("number of replicas (default: the cluster's default for new pools)"),
  confirmed: flag("allow a single replica; one disk failure then loses data"),
  ...storageFields,
});

const fileSystemParams = z.strictObject({ name: fileSystemName });

export const fileSystemEndpoints = {
  fileSystems: {
    summary: "File systems (CephFS) with their pools and metadata servers",
    reply: z.array(fileSystemRow),
  },
  createFileSystem: {
    summary: "Create a file system with its data and metadata pools",
    body: fileSystemRequest,
    reply: createdFileSystem,
  },
  createFolder: {
    summary:
      "Create a directory (a subvolume group, mode 777) without mounting the file system. If the directory exists, nothing is changed",
    params: fileSystemParams,
    body: z.strictObject({ folder: z.string().regex(folderName.pattern, folderName.rule) }),
    reply: z.object({ path: z.string(), unchanged: unchangedFlag }),
  },
  removeFileSystem: {
    summary:
      "Remove a file system, its pools and all files. The job's result is {name, unchecked?}, where unchecked lists the pools whose images could not be checked",
    params: fileSystemParams,
    body: z.strictObject({
      confirmed: flag("agree to delete all files in the file system"),
      force: flag("continue even if images that might need its pools cannot be checked"),
    }),
    result: removal.extend({ name: z.string() }),
  },
} as const satisfies Record<string, Endpoint>;
